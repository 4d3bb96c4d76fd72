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
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 2Gi}
      volumes:
        - name: data
          # The kubelet evicts a pod that exceeds this. It is the sum of the three limits above, and 10Gi for temporary files.
          emptyDir: {sizeLimit: 40Gi}
