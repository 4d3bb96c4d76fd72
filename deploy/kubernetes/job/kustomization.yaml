# Runs job.yaml on the cluster: kubectl replace --force --cascade=foreground -k deploy/kubernetes/job
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [train.yaml]
configMapGenerator:
  - name: parley-job
    files: [job.yaml]
generatorOptions:
  disableNameSuffixHash: true # so that train.yaml can also be used without kustomize
images:
  - name: parley
    newName: parley
    newTag: 0.8.0
