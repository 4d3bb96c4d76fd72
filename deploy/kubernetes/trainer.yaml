# The trainers: kubectl scale deployment/parley-trainer --replicas=8.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: parley-trainer
  labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: trainer}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: trainer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: trainer}
    spec:
      containers:
        - name: parley
          args: [--roles=trainer, --cache-limit=10, --stage-limit=10, --max-uploads=10GiB]
          resources:
            # The storage is for the row cache and a copy of a checkpoint. Raise it for staged rows and uploads.
            requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 12Gi}
            limits: {memory: 2Gi}
      volumes:
        - name: data
          # The kubelet evicts a pod that exceeds this. It is the sum of the three limits above, and 10Gi for checkpoints.
          # Temporary files are unlinked, so the kubelet does not count them.
          emptyDir: {sizeLimit: 40Gi}
