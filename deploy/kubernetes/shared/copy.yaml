# A pod for copying files to and from the shared volume. kubectl cp needs tar, which Parley's image does not have.
apiVersion: v1
kind: Pod
metadata:
  name: parley-copy
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1 # sleep does not end on SIGTERM
  automountServiceAccountToken: false
  securityContext:
    # The user of Parley's image, so that each can read and replace the other's files.
    runAsUser: 65532
    runAsGroup: 65532
    runAsNonRoot: true
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: copy
      image: busybox:1.37
      command: [sleep, infinity]
      resources:
        requests: {cpu: 10m, memory: 16Mi, ephemeral-storage: 16Mi}
        limits: {memory: 256Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: shared, mountPath: /shared}
  volumes:
    - name: shared
      persistentVolumeClaim: {claimName: parley-shared}
