# Mounts the claim parley-shared at /shared in all pods, for data, checkpoints and models. See
# docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: mount.yaml
    target: {kind: (StatefulSet|Deployment|Job)}
