# The cases of TestConformance. Each model kind and each training method needs one under "full".
# After adding a case, record its line in results.tsv:
#
#   go test ./cmd/parley -run TestConformance/NAME -update
#
#   job      a job file without its output. data.train is a csv file in this directory (see generate.py).
#   link     turns a prediction into the margin to which the contributions add up: identity, logit or log.
#            Leave it out for a model whose contributions are not additive.
#   command  the command that applies the model, if that is not predict.
#   short    the case also runs with -short.

data:
  - &table {train: table.csv, features: [{numeric: a}, {numeric: b}, {category: city}, {category: item}]}
  - &narrow {train: table.csv, features: [{numeric: a}, {numeric: b}, {category: city}]}
  - &ratings {train: ratings.csv, label: rating}
  - &documents {train: documents.csv, text: {field: text}}

# These run every check.
full:
  logistic:
    link: logit
    short: true
    job:
      data: {<<: *table, label: sold}
      model: {kind: logistic, l2: 1e-3}
      optimizer: {kind: adagrad}
      run: &minibatch {epochs: 3, batch: 32, workers: 3, ranges: 2}
  softmax:
    job:
      data: {<<: *table, label: grade}
      model: {kind: softmax, l2: 1e-3}
      optimizer: {kind: adam}
      run: *minibatch
  linear:
    link: identity
    job:
      data: {<<: *table, label: price}
      model: {kind: linear, l2: 1e-3}
      optimizer: {kind: momentum}
      run: *minibatch
  hinge:
    link: identity
    job:
      data: {<<: *table, label: sold}
      model: {kind: hinge, l2: 1e-3}
      optimizer: {kind: sgd}
      run: *minibatch
  poisson:
    link: log
    job:
      data: {<<: *table, label: visits}
      model: {kind: poisson, l1: 1e-3, l2: 1e-3}
      optimizer: {kind: ftrl}
      run: *minibatch
  gamma-inference:
    link: log
    job:
      data: {<<: *narrow, label: amount}
      model: {kind: gamma, inference: true}
      run: {workers: 3}
  tweedie-lbfgs:
    link: log
    job:
      data: {<<: *table, label: claim}
      model: {kind: tweedie, power: 1.3, l1: 1e-2, l2: 1e-3}
      optimizer: {kind: lbfgs}
      run: {epochs: 16, workers: 3, ranges: 2}
  quantile:
    link: identity
    job:
      data: {<<: *table, label: price}
      model: {kind: quantile, quantile: 0.8}
      optimizer: {kind: adagrad}
      run: *minibatch
  logistic-newton:
    link: logit
    job:
      data: {<<: *table, label: sold, hash: 12}
      model: {kind: logistic, l2: 1e-3}
      optimizer: {kind: newton}
      run: {tolerance: 1e-3, workers: 3, ranges: 2}
  logistic-cross-validated:
    link: logit
    job:
      data: {<<: *narrow, label: sold}
      model: {kind: logistic}
  linear-gam:
    link: identity
    short: true
    job:
      data: {<<: *narrow, label: price}
      model: {kind: linear, gam: true}
  fm:
    job:
      data: {<<: *table, label: sold}
      model: {kind: fm, loss: logistic, rank: 3, l2: 1e-4}
      optimizer: {kind: adagrad}
      run: {epochs: 3, batch: 32, workers: 3, ranges: 7}
  fm-gibbs:
    job:
      data: *ratings
      model: {kind: fm, rank: 3}
      optimizer: {kind: gibbs}
      run: {epochs: 60, workers: 2}
  fm-stagewise:
    job:
      data: *ratings
      model: {kind: fm, rank: 3}
      optimizer: {kind: stagewise}
      run: {workers: 2}
  mlp:
    job:
      data: {<<: *table, label: grade}
      model: {kind: mlp, loss: softmax, hidden: [9, 8], dropout: 0.2, weight_decay: 0.01, l2: 1e-5}
      optimizer: {kind: adam, rate: 0.01, schedule: cosine, warmup: 0.5, clip_norm: 0.5}
      run: *minibatch
  mlp-sparse-input:
    job:
      data: {<<: *table, label: sold, hash: 17}
      model: {kind: mlp, loss: logistic, hidden: [9], activation: tanh}
      optimizer: {kind: momentum, rate: 0.01, schedule: step, step_every: 1}
      run: *minibatch
  wide_deep:
    job:
      data: {<<: *table, label: sold}
      model: {kind: wide_deep, loss: logistic, dim: 3, layers: [7, 5], dropout: 0.2, weight_decay: 0.1, fm: true}
      optimizer: {kind: adam, rate: 0.01}
      run: *minibatch
  wide_deep-eviction:
    job:
      data: {<<: *table, label: price, hash: 12}
      model: {kind: wide_deep, loss: mse, dim: 2, layers: [5], min_count: 3, ttl: 2}
      optimizer: {kind: adagrad, rate: 0.05}
      run: *minibatch
  lsi:
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 9, block: 8, tolerance: 1e-5}
      run: {workers: 3, ranges: 2}
  lda:
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 5, passes: 12}
      run: {workers: 3, ranges: 2}
  nmf:
    command: transform
    short: true
    job:
      data: *documents
      model: {kind: nmf, topics: 5, l1: 1e-4, l2: 1e-4, passes: 20}
      run: {workers: 3, ranges: 2}

# These cover further losses and options, and are only compared with their stored results.
variants:
  # 1 - rate * weight_decay is 0 only if the product is rounded, so a fused multiply-add changes this model.
  mlp-fused-decay:
    job:
      data: {<<: *table, label: grade}
      model: {kind: mlp, loss: softmax, hidden: [8], weight_decay: 10}
      optimizer: {kind: sgd, rate: 0.1}
      run: {epochs: 1}
  mlp-gelu:
    job:
      data: {<<: *table, label: visits, exposure: years}
      model: {kind: mlp, loss: poisson, hidden: [6], activation: gelu, initial: xavier}
      optimizer: {kind: momentum, rate: 0.01, momentum: 0.8, nesterov: true}
      run: {epochs: 2, seed: 5}
  mlp-weighted:
    job:
      data: {<<: *table, label: price, weight: years}
      model: {kind: mlp, loss: mse, hidden: [6], l2: 1e-2, penalize_bias: true}
      optimizer: {kind: adam, rate: 0.01, beta1: 0.8, beta2: 0.9, epsilon: 1e-3, schedule: step, step_every: 1, step_factor: 0.5}
      run: *minibatch
  wide_deep-softmax:
    job:
      data: {<<: *table, label: grade}
      model: {kind: wide_deep, loss: softmax, layers: [6], init_scale: 0.2, l2: 1e-3, class_weight: balanced}
      optimizer: {kind: sgd, rate: 0.1, clip_norm: 0.05}
      run: *minibatch
  fm-softmax:
    job:
      data: {<<: *table, label: grade, weight: years}
      model: {kind: fm, loss: softmax, rank: 2, init_scale: 0.2, l2: 1e-3}
      optimizer: {kind: adam, rate: 0.03}
      run: {epochs: 2, batch: 32, seed: 5}
  fm-stagewise-quantile:
    job:
      data: {<<: *narrow, label: price, offset: years}
      model: {kind: fm, quantile: 0.8, rank: 2}
  mlp-tweedie:
    job:
      data: {<<: *table, label: claim, offset: years}
      model: {kind: mlp, loss: tweedie, hidden: [6], l2: 1e-3}
      run: {epochs: 2}
  fm-poisson:
    job:
      data: {<<: *table, label: visits, exposure: years}
      model: {kind: fm, loss: poisson, rank: 2}
      run: {epochs: 3}
  fm-squared:
    job:
      data: {<<: *table, label: price, weight: years}
      model: {kind: fm, loss: squared, rank: 2, l2: 1e-3}
      run: {epochs: 3}
  fm-gibbs-weighted:
    job:
      data: {<<: *table, label: price, weight: years}
      model: {kind: fm, rank: 2}
      optimizer: {kind: gibbs}
      run: {epochs: 100, seed: 5}
  fm-stagewise-logistic:
    job:
      data: {<<: *narrow, label: sold, weight: years}
      model: {kind: fm, rank: 2}
      run: {seed: 5}
  fm-stagewise-softmax:
    job:
      data: {<<: *narrow, label: grade}
      model: {kind: fm, rank: 2, loss: softmax}
  logistic-defaults:
    job:
      data: {<<: *table, label: sold, weight: years, holdout: 0.2}
      model: {kind: logistic, class_weight: balanced, threshold: f1}
  logistic-downsampled:
    job:
      data: {<<: *table, label: sold, negative_rate: 0.5, holdout: 0.2}
      model: {kind: logistic, l1: 1e-3, l2: 1e-2, penalize_bias: true}
      optimizer: {kind: ftrl, beta: 0.5}
      run: {epochs: 20, batch: 32, stop: {patience: 1, min_delta: 0.005}}
  logistic-gam:
    job:
      data: {<<: *narrow, label: sold, weight: years}
      model: {kind: logistic, gam: true, interactions: 1}
  logistic-lazy-l2:
    job:
      data: {<<: *table, label: sold, hash: 21}
      model: {kind: logistic, l2: 1e-2}
      optimizer: {kind: sgd}
      run: *minibatch
  logistic-lasso:
    job:
      data: {<<: *table, label: sold, offset: years}
      model: {kind: logistic, l1: 1e-2}
  hinge-defaults:
    job:
      data: {<<: *table, label: sold, weight: years}
      model: {kind: hinge}
  linear-cross-validated:
    job:
      data: {<<: *narrow, label: price}
      model: {kind: linear}
  linear-monotone:
    job:
      data: {train: table.csv, label: price, features: [{numeric: a, monotone: increasing}, {numeric: b, spline: 5}]}
      model: {kind: linear}
  linear-local-steps:
    job:
      data: {<<: *table, label: price, weight: years}
      model: {kind: linear, l2: 1e-3}
      run: {epochs: 3}
  poisson-gam:
    job:
      data: {<<: *narrow, label: visits, exposure: years}
      model: {kind: poisson, gam: true}
  poisson-defaults:
    job:
      data: {<<: *table, label: visits, exposure: years}
      model: {kind: poisson}
  gamma-local-steps:
    job:
      data: {<<: *table, label: amount, exposure: years}
      model: {kind: gamma}
      run: {epochs: 3}
  tweedie-local-steps:
    job:
      data: {<<: *table, label: claim, weight: years}
      model: {kind: tweedie, power: 1.7}
      run: {epochs: 3}
  tweedie-defaults:
    job:
      data: {<<: *table, label: claim, exposure: years}
      model: {kind: tweedie, power: 1.7}
  quantile-defaults:
    job:
      data: {<<: *narrow, label: price, offset: years}
      model: {kind: quantile, quantile: 0.2}
  softmax-gam:
    job:
      data: {<<: *narrow, label: grade}
      model: {kind: softmax, gam: true, interactions: 1}
  softmax-ovr:
    job:
      data: {<<: *table, label: grade, weight: years}
      model: {kind: softmax, multi_class: ovr}
      optimizer: {kind: adagrad}
      run: *minibatch
  softmax-ovr-newton:
    job:
      data: {<<: *narrow, label: grade, weight: years}
      model: {kind: softmax, multi_class: ovr, l2: 1e-3}
      optimizer: {kind: newton}
  softmax-text:
    job:
      data: {train: documents.csv, label: topic, text: {field: text, sublinear: true, idf: plain, min_df: 2}}
      model: {kind: softmax, l2: 1e-3}
      optimizer: {kind: newton}
      run: {tolerance: 1e-3}
  lda-priors:
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 4, alpha: 0.3, eta: 0.05}
      run: {batch: 16, seed: 5}
  lsi-seed:
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 3, block: 17, passes: 4}
      run: {seed: 5}
  nmf-seed:
    command: transform
    job:
      data: *documents
      model: {kind: nmf, topics: 3, tolerance: 1e-3}
      run: {seed: 5}
