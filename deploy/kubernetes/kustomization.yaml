# A Parley cluster: kubectl apply -k deploy/kubernetes. See docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - service.yaml
  - network.yaml
  - disruption.yaml
  - coordinator.yaml
  - server.yaml
  - trainer.yaml
# Settings shared by all agent pods.
patches:
  - path: agent.yaml
    target: {kind: (StatefulSet|Deployment)}
# Push the image to a registry that the nodes can pull from, and set its name here. With the tag latest, nodes would
# pull at every start, and ignore an image that was loaded into them. A cluster runs one release, so scale it to 0
# before you apply another tag: see "Upgrading" in docs/operations/kubernetes.md.
images:
  - name: parley
    newName: parley
    newTag: 0.8.0
