# Trains a PyTorch module in one pod with a GPU: kubectl replace --force --cascade=foreground -k deploy/kubernetes/gpu
# It is the Job of ../indexed with the image of deploy/pytorch, and needs NVIDIA's device plugin.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../indexed]
configMapGenerator:
  - name: parley-indexed
    behavior: replace
    files: [job.yaml, model.py]
generatorOptions:
  disableNameSuffixHash: true
images:
  - name: parley
    newName: parley-torch
patches:
  - path: gpu.yaml
