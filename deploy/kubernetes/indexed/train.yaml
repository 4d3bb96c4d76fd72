# Trains without a standing cluster: the pods of this Job are the cluster, and end with it. Pod 0 also coordinates and
# prints the progress. Needs Kubernetes 1.31 or later. See docs/operations/kubernetes.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: parley-indexed
  labels: {app.kubernetes.io/name: parley-indexed}
spec:
  completionMode: Indexed
  completions: 3 # the number of pods. kustomization.yaml copies it to parallelism and WORLD_SIZE
  parallelism: 3
  # Only pod 0 knows the result. A pod that is replaced just as training ends would wait for it in vain.
  successPolicy:
    rules: [{succeededIndexes: "0"}]
  # Failures are counted for each index, so that a larger Job does not use up its retries sooner.
  backoffLimitPerIndex: 5
  maxFailedIndexes: 0
  podFailurePolicy:
    rules:
      # The pod was evicted or deleted, and its replacement rejoins. If it is pod 0, the others exit with 130 too, and
      # the replacements of all resume training.
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget}]
      - action: Ignore
        onExitCodes: {containerName: parley, operator: In, values: [130]}
      # Retrying does not fix an invalid job file or invalid data.
      - action: FailJob
        onExitCodes: {containerName: parley, operator: In, values: [2]}
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley-indexed}
    spec:
      subdomain: parley-indexed # the Service below
      restartPolicy: Never
      terminationGracePeriodSeconds: 45 # time to drain, or for a final checkpoint
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532 # the image's user, which writes to the volumes
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: parley
          image: parley:latest
          args: [train, /job/job.yaml, "--cluster=env://", --connect-within=10m]
          env: # Kubernetes adds JOB_COMPLETION_INDEX
            - {name: WORLD_SIZE, value: "3"}
            - {name: MASTER_ADDR, value: parley-indexed-0.parley-indexed}
            - {name: MASTER_PORT, value: "7700"}
            - name: PARLEY_SECRET
              valueFrom: {secretKeyRef: {name: parley-indexed, key: secret}}
          envFrom:
            - secretRef: {name: parley-store, optional: true} # object store credentials
          resources:
            # The storage is for the row cache, checkpoints that have no shared location, and the model.
            requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 12Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: job, mountPath: /job}
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: job
          configMap: {name: parley-indexed}
        - name: data # the image's home directory, for the row cache
          emptyDir: {}
        - name: tmp
          emptyDir: {}
---
# Gives each pod a DNS name, so that the others find pod 0.
apiVersion: v1
kind: Service
metadata:
  name: parley-indexed
  labels: {app.kubernetes.io/name: parley-indexed}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: parley-indexed}
  publishNotReadyAddresses: true # so that the name exists as soon as the pod has an address
