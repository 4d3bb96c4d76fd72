# An inference container for Amazon SageMaker. See docs/guides/serving.md.
FROM parley:latest
# SageMaker mounts the model for root.
USER 0:0
# The base image's health check is for agents. SageMaker polls /ping.
HEALTHCHECK NONE
# SageMaker appends the argument "serve". It terminates TLS, authenticates clients, and chooses the header Host.
ENTRYPOINT ["/bin/parley", "--model=/opt/ml/model", "--http=0.0.0.0:8080", "--insecure=true", "--allow-host=*", "--timeout=60s"]
CMD ["serve"]
