# Digits. The four files of MNIST lie beside this one: mnist.py copies it to where they are.
name: mnist
data:
  train: {path: train-images-idx3-ubyte.gz, labels: train-labels-idx1-ubyte.gz}
  test: {path: t10k-images-idx3-ubyte.gz, labels: t10k-labels-idx1-ubyte.gz}
  scale: 0.00392156862745098 # bytes to 0 to 1
model: {kind: mlp, layers: [784, 128, 10]}
optimizer: {kind: adam, rate: 0.001}
run: {epochs: 5, batch: 128, workers: 1}
output: runs/mnist
