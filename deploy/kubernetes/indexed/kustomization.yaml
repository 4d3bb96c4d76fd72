# Trains job.yaml without a standing cluster: kubectl replace --force --cascade=foreground -k deploy/kubernetes/indexed
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [train.yaml]
configMapGenerator:
  - name: parley-indexed
    files: [job.yaml]
generatorOptions:
  disableNameSuffixHash: true # so that train.yaml can also be used without kustomize
images:
  - name: parley
    newName: parley
    newTag: 0.8.0
# The number of pods is set once, as the Job's completions.
replacements:
  - source: {kind: Job, fieldPath: spec.completions}
    targets:
      - select: {kind: Job}
        fieldPaths:
          - spec.parallelism
          - spec.template.spec.containers.[name=parley].env.[name=WORLD_SIZE].value
