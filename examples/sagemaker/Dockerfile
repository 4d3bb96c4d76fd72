# An inference container for Amazon SageMaker. docs/serving.md says how to use it.
FROM parley:latest
# SageMaker mounts the model for root.
USER 0:0
# The health check of the base image is for agents. SageMaker asks /ping.
HEALTHCHECK NONE
# SageMaker appends the argument "serve". It terminates TLS and checks who asks.
ENTRYPOINT ["/bin/parley", "--model=/opt/ml/model", "--http=0.0.0.0:8080", "--insecure=true", "--timeout=60s"]
CMD ["serve"]
