apiVersion: batch/v1
kind: Job
metadata:
  name: parley-indexed
spec:
  completions: 1
  parallelism: 1
  template:
    spec:
      tolerations:
        - {key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}
      containers:
        - name: parley
          env:
            - {name: WORLD_SIZE, value: "1"}
          resources:
            # The cores read the next batches while the GPU computes. The memory holds the whole tables, with the
            # optimizer's state.
            requests: {cpu: "4", memory: 16Gi}
            limits: {memory: 16Gi, nvidia.com/gpu: 1}
