# The parameter servers. They hold the parameters in memory, so their disk need not outlive a pod.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parley-server
  labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: server}
spec:
  serviceName: parley
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: server}
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: server}
    spec:
      # Spread over machines where possible, so that a machine failure loses only one server.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: parley, app.kubernetes.io/component: server}
      containers:
        - name: parley
          args: [--roles=ps]
          resources:
            # The storage is for checkpoints that have no shared location: twice the memory limit.
            requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 4Gi}
            limits: {memory: 2Gi}
      volumes:
        - name: data
          emptyDir: {}
