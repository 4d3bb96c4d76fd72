version: 2
updates:
  # One pull request updates all modules, since two of them import the main one and must follow its versions.
  - package-ecosystem: gomod
    directories:
      - /
      - /deploy/kubernetes/test
      - /examples/go
      - /internal/storage/source/s3test
      - /node/httpapi/browsertest
      - /tools
    schedule: {interval: weekly}
    groups:
      go: {patterns: ["*"]}

  # pyproject.toml has the oldest versions that users may have, which must not rise without need.
  # python/requirements.txt pins those of the checks.
  - package-ecosystem: pip
    directories: [/, /python]
    schedule: {interval: weekly}
    versioning-strategy: increase-if-necessary
    groups:
      python: {patterns: ["*"]}

  # The image "parley" is built by scripts/image.sh, and is in no registry.
  - package-ecosystem: docker
    directories: [/deploy/kubernetes/shared, /examples/sagemaker]
    schedule: {interval: monthly}
    ignore:
      - dependency-name: parley
  - package-ecosystem: docker-compose
    directory: /experiments/cluster
    schedule: {interval: monthly}
    ignore:
      - dependency-name: parley

  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
    groups:
      actions: {patterns: ["*"]}
