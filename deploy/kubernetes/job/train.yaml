# Submits a job to the cluster and waits for it. The status of this Kubernetes Job reflects the result of training.
apiVersion: batch/v1
kind: Job
metadata:
  name: parley-train
  labels: {app.kubernetes.io/name: parley-client}
spec:
  backoffLimit: 5
  podFailurePolicy:
    rules:
      # Retrying does not fix an invalid job file or invalid data.
      - action: FailJob
        onExitCodes: {containerName: parley, operator: In, values: [2]}
      # The pod was evicted. Its replacement continues.
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget}]
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley-client}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 45 # time for a final checkpoint
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: parley
          image: parley:latest
          # All pods of this Job pass the same --once, so that a replacement pod follows a job that is still running.
          # With --resume, a Job that is deleted and created again continues from the last checkpoint.
          args: [train, /job/job.yaml, --cluster=parley:7700, --connect-within=10m, --once=$(JOB_UID), --resume]
          env:
            - name: JOB_UID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
            - name: PARLEY_TOKEN
              valueFrom: {secretKeyRef: {name: parley-keys, key: admin.token}}
          envFrom:
            - secretRef: {name: parley-store, optional: true}
          resources:
            requests: {cpu: 100m, memory: 128Mi, ephemeral-storage: 2Gi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: job, mountPath: /job}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: job
          configMap: {name: parley-job}
        - name: tmp # the model, before it is copied to the output
          emptyDir: {}
