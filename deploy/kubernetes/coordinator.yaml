# The single coordinator. Its volume stores the jobs, so a replacement pod continues them.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parley-coordinator
  labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: coordinator}
spec:
  serviceName: parley
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: coordinator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: coordinator}
    spec:
      containers:
        - name: parley
          args: [--roles=coordinator, --keep-models=10GiB]
          resources:
            requests: {cpu: 100m, memory: 256Mi, ephemeral-storage: 1Gi}
            limits: {memory: 1Gi}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
