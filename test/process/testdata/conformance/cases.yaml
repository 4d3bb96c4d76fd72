# The cases of TestConformance. Each model kind and each training method needs one under "full".
# After adding a case, record its line in results.tsv:
#
#   go test ./test/process -run TestConformance/NAME -update
#
#   job      a job file without its output. data.train is a file in this directory (see generate.py), and csv in a full case.
#   link     turns a prediction into the margin to which the contributions add up: identity, logit or log.
#            Leave it out for a model whose contributions are not additive.
#   command  the command that applies the model, if that is not predict.
#   rows     the file whose first rows are copied to new.csv or new.svm and predicted, if that is not data.train.
#   before   commands that run before training.
#   reports  commands on the trained model, which is in "moved". The column "figures" is a digest of their numbers.
#            To see what has changed, run both versions with -artifacts, and compare their figures.txt.
#   short    the case also runs with -short.

data:
  - &table {train: table.csv, features: [{numeric: a}, {numeric: b}, {category: city}, {category: item}]}
  - &narrow {train: table.csv, features: [{numeric: a}, {numeric: b}, {category: city}]}
  - &awkward {train: awkward.csv, features: [{numeric: [large, twin, tail, rare], transform: []}]}
  - &dated {train: dated.csv, features: [{time: date, parts: [trend, month]}, {category: shop}]}
  - &ratings {train: ratings.csv, label: rating}
  - &documents {train: documents.csv, text: {field: text}}
  - &events {train: events.csv, user: user, item: item, holdout: 0.2}

# These run every check.
full:
  als:
    command: recommend
    short: true
    job:
      data: {<<: *events, weight: plays, refit: false}
      model: {kind: als, rank: 6, l2: 8, alpha: 1, passes: 12}
      run: {workers: 3, ranges: 2}
  als-defaults:
    command: recommend
    job:
      data: {<<: *events, weight: plays, split: {time: day}, refit: false}
      model: als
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
    reports:
      - model show moved --html=page.html
    link: logit
    job:
      data: {<<: *table, label: sold, hash: 12}
      model: {kind: logistic, l2: 1e-3}
      optimizer: {kind: newton}
      run: {tolerance: 1e-3, workers: 3, ranges: 2}
  softmax-quasi-newton:
    job:
      data: {<<: *table, label: grade, hash: 13}
      model: {kind: softmax, l2: 1e-3}
      run: {workers: 3, ranges: 3}
  softmax-start-from-a-rough-fit:
    before:
      - train job.yaml output=other model.start_from=null run.tolerance=0.1
    job:
      data: {<<: *table, label: grade, hash: 13}
      model: {kind: softmax, start_from: other}
      optimizer: {kind: quasi_newton}
      run: {tolerance: 1e-4, workers: 3, ranges: 3}
  als-start-from-a-rough-fit:
    before:
      - train job.yaml output=other model.start_from=null model.passes=3 run.seed=2
    command: recommend
    job:
      data: {train: events.csv, user: user, item: item, weight: plays}
      model: {kind: als, rank: 6, passes: 12, start_from: other}
      run: {workers: 3, ranges: 2}
  logistic-cross-validated:
    link: logit
    job:
      data: {<<: *table, label: sold}
      model: {kind: logistic}
  linear-gam:
    reports:
      - model show moved --html=page.html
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
  wide_deep-gamma:
    job:
      data: {<<: *table, label: amount, offset: years}
      model: {kind: wide_deep, loss: gamma, dim: 2, layers: [5], fm: true}
      run: *minibatch
  gbdt:
    link: identity # its explanation has the margin
    short: true
    job:
      data: {<<: *table, label: sold, weight: years}
      model: {kind: gbdt, trees: 6, leaves: 6, row_fraction: 0.8, column_fraction: 0.8}
      run: {workers: 3, ranges: 3}
  gbdt-expression:
    job:
      data: {<<: *table, label: sold, weight: years}
      model:
        kind: gbdt
        trees: 6
        leaves: 6
        loss: {expression: "-label*pow(1 - prediction, 1.5)*log(prediction) - (1 - label)*pow(prediction, 2)*log(1 - prediction)", link: logit}
      run: {workers: 3, ranges: 3}
  gbdt-softmax-stop:
    job:
      data: {<<: *table, label: grade, holdout: 0.3}
      model: {kind: gbdt, leaves: 4, class_weight: balanced}
      optimizer: {rate: 0.5}
      run: {workers: 3, ranges: 3, stop: {patience: 2}}
  gbdt-ranking:
    link: identity
    reports:
      - evaluate moved table.csv --json
    job:
      data: {<<: *narrow, label: visits, group: item, weight: years, holdout: 0.3}
      model: {kind: gbdt, loss: lambdarank, trees: 8, leaves: 6, row_fraction: 0.8}
      run: {workers: 3, ranges: 3, stop: {patience: 8}}
  gbdt-quantile-update:
    before:
      - train job.yaml output=other model.init=null data.train.where=a<0
    link: identity
    job:
      data: {train: table.csv, label: price, features: [{numeric: a, monotone: increasing}, {category: [city, item], min_count: 5}]}
      model: {kind: gbdt, quantile: 0.8, trees: 8, depth: 2, init: other}
      optimizer: {rate: 0.3}
      run: {workers: 3}
  lsi:
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 9, block: 8, tolerance: 1e-5}
      run: {workers: 3, ranges: 2}
  pca-update:
    before:
      - train job.yaml output=other model.init=null data.holdout=0.5 data.text.max_terms=60
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 5, center: true, tolerance: 1e-5, init: other}
      run: {workers: 3, ranges: 2}
  nmf-update:
    before:
      - train job.yaml output=other model.init=null data.holdout=0.5 data.text.max_terms=60
    command: transform
    job:
      data: *documents
      model: {kind: nmf, topics: 5, l2: 1e-4, tolerance: 1e-9, passes: 12, init: other}
      run: {workers: 3, ranges: 2}
  lda:
    reports:
      - topics moved --json --corpus=documents.csv --html=page.html
      - evaluate moved new.csv --json
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 5, passes: 12}
      run: {workers: 3, ranges: 2}
  nmf:
    reports:
      - topics moved --json --corpus=documents.csv --html=page.html
    command: transform
    short: true
    job:
      data: *documents
      model: {kind: nmf, topics: 5, l1: 1e-4, l2: 1e-4, passes: 20}
      run: {workers: 3, ranges: 2}

# These cover further losses and options, and are only compared with their stored results.
variants:
  logistic-quasi-newton:
    job:
      data: {<<: *table, label: sold, weight: years, hash: 12}
      model: {kind: logistic}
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
    reports:
      - evaluate moved new.csv --json
    job:
      data: {<<: *narrow, label: sold, weight: years}
      model: {kind: fm, rank: 2}
      run: {seed: 5}
  fm-stagewise-softmax:
    job:
      data: {<<: *narrow, label: grade}
      model: {kind: fm, rank: 2, loss: softmax}
  logistic-defaults:
    before:
      - train job.yaml output=other model.l2=0.1
    reports:
      - evaluate moved table.csv --json --by=city --importance --against=other --html=page.html
      - model show moved --html=page.html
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
    reports:
      - evaluate moved new.csv --json --threshold=0.2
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
    before:
      - train job.yaml output=other model.power=1.2
    reports:
      - evaluate moved table.csv --json --against=other --html=page.html
    job:
      data: {<<: *table, label: claim, exposure: years}
      model: {kind: tweedie, power: 1.7}
  linear-expression:
    job:
      data: {<<: *narrow, label: price, offset: years}
      model: {kind: linear, loss: {expression: "max(4*(label - prediction), prediction - label)"}}
  fm-expression:
    job:
      data: {<<: *narrow, label: visits, exposure: years}
      model: {kind: fm, rank: 2, loss: {expression: prediction - label*log(prediction), link: log}}
  mlp-expression:
    job:
      data: {<<: *narrow, label: price, holdout: 0.3}
      model: {kind: mlp, hidden: [4], loss: {expression: "sqrt(1 + pow(prediction - label, 2))"}}
      run: {epochs: 3, stop: {metric: loss}}
  quantile-defaults:
    job:
      data: {<<: *narrow, label: price, offset: years}
      model: {kind: quantile, quantile: 0.2}
  softmax-gam:
    reports:
      - model show moved --html=page.html
    job:
      data: {<<: *narrow, label: grade}
      model: {kind: softmax, gam: true, interactions: 1}
  softmax-ovr:
    reports:
      - model show moved --html=page.html
      - evaluate moved table.csv --json --importance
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
  gbdt-defaults:
    job:
      data: {<<: *table, label: sold}
      model: {kind: gbdt}
  gbdt-poisson:
    job:
      data: {<<: *table, label: visits, exposure: years}
      model: {kind: gbdt, trees: 10, min_rows: 10, bins: 16, l2: 5}
      run: {ranges: 3}
  gbdt-dated:
    rows: later.csv
    job:
      data: {<<: *dated, label: trending, holdout: 0.2, split: {time: date}}
      model: {kind: gbdt, leaves: 4}
      optimizer: {rate: 0.5}
  nmf-lexicon:
    command: transform
    job:
      data: {train: documents.csv, text: {stop: {language: auto, words: [Regards]}, numbers: false, stem: true, phrases: true}}
      model: {kind: nmf, topics: 3, passes: 8}
  lda-priors:
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 4, alpha: 0.3, eta: 0.05}
      run: {batch: 16, seed: 5}
  lsi-seed:
    reports:
      - topics moved --json --corpus=documents.csv --html=page.html
      - similar moved documents.csv ab,cz --json
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 3, block: 17, passes: 4}
      run: {seed: 5}
  pca:
    command: transform
    job:
      data: *awkward
      model: {kind: lsi, topics: 2, center: true}
  nmf-seed:
    command: transform
    job:
      data: *documents
      model: {kind: nmf, topics: 3, tolerance: 1e-3}
      run: {seed: 5}

  # Forecasts.
  dated-trend:
    rows: later.csv
    reports:
      - model show moved --html=page.html
      - evaluate moved new.csv --json
    job:
      data: {<<: *dated, label: trending}
      model: {kind: linear, gam: true}
  dated-shift:
    rows: later.csv
    job:
      data: {<<: *dated, label: shifted, holdout: 0.2, split: {time: date}}
      model: {kind: poisson, gam: true}
  dated-years:
    rows: later.csv
    job:
      data: {train: dated.csv, label: trending, features: [{numeric: year}, {category: shop}]}
      model: {kind: quantile, quantile: 0.7, gam: true}
  dated-linear:
    rows: later.csv
    job:
      data: {<<: *dated, label: trending}
      model: {kind: linear}

  # Standardization, and its inverse in the saved model.
  awkward-linear:
    reports:
      - evaluate moved awkward.csv --json --importance
    job:
      data: {<<: *awkward, label: stamp}
      model: {kind: linear, l2: 1e-2, l1: 1e-2}
  awkward-counts:
    reports:
      - evaluate moved awkward.csv --json
    job:
      data: {<<: *awkward, label: fraud, weight: {column: count, counts: true}}
      model: {kind: logistic, threshold: {precision: 0.7}}
  awkward-poisson:
    job:
      data: {<<: *awkward, label: cost, exposure: count}
      model: {kind: poisson, l2: 1e-3, penalize_bias: true}
      run: {epochs: 3}
  awkward-gam:
    job:
      data: {<<: *awkward, label: cost}
      model: {kind: tweedie, gam: true}
  awkward-fm:
    job:
      data: {<<: *awkward, label: stamp}
      model: {kind: fm, loss: squared, rank: 2}
      run: {epochs: 3}
  awkward-mlp:
    job:
      data: {<<: *awkward, label: stamp}
      model: {kind: mlp, loss: mse, hidden: [4]}
      run: {epochs: 3}
  awkward-wide_deep:
    job:
      data: {<<: *awkward, label: fraud}
      model: {kind: wide_deep, loss: logistic, dim: 2, layers: [4], fm: true}
      run: {epochs: 3}
  sparse-logistic:
    reports:
      - evaluate moved sparse.svm --json --importance
      - model show moved --html=page.html
    job:
      data: {train: sparse.svm}
      model: {kind: logistic}
  sparse-fm:
    job:
      data: {train: sparse.svm}
      model: {kind: fm, loss: logistic, rank: 2}
      run: {epochs: 3}

  # Streams, which clip outliers.
  stream-linear:
    job:
      data: {<<: *awkward, label: cost, hash: 8, weight: count}
      model: {kind: linear}
      run: {until: now}
  stream-sparse:
    job:
      data: {train: sparse.svm, hash: 10}
      model: {kind: logistic, class_weight: balanced}
      run: {until: now}
  stream-lda:
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 3}
      run: {until: now}

  # Warm starts.
  warm-fm:
    before:
      - train job.yaml output=other model.init=null run.seed=2
    job:
      data: {<<: *awkward, label: stamp}
      model: {kind: fm, loss: squared, rank: 2, init: other}
      run: {epochs: 3}
  warm-mlp:
    before:
      - train job.yaml output=other model.init=null run.seed=2
    job:
      data: {<<: *awkward, label: stamp}
      model: {kind: mlp, loss: mse, hidden: [4], init: other}
      run: {epochs: 3}
  warm-lsi:
    before:
      - train job.yaml output=other model.init=null data.holdout=0.5 data.text.max_terms=60
    command: transform
    job:
      data: *documents
      model: {kind: lsi, topics: 3, init: other}
  warm-lda:
    before:
      - train job.yaml output=other model.init=null run.seed=2
    command: transform
    job:
      data: *documents
      model: {kind: lda, topics: 3, passes: 2, init: other}

  # Paths that only some sizes and penalties take.
  wide_deep-small-label:
    job:
      data: {<<: *narrow, label: sold}
      model: {kind: wide_deep, loss: mse, dim: 2, layers: [4, 3], l2: 1e-6}
      run: {epochs: 3}
  softmax-server-momentum:
    job:
      data: {<<: *table, label: grade}
      model: {kind: softmax}
      optimizer: {kind: adagrad}
      run: {epochs: 3, batch: 4, workers: 24}
  fm-gibbs-refit:
    job:
      data: {<<: *narrow, label: price}
      model: {kind: fm, rank: 2}
      optimizer: {kind: gibbs}
      run: {workers: 1}
  fm-stagewise-poisson:
    job:
      data: {<<: *narrow, label: visits, exposure: years}
      model: {kind: fm, loss: poisson, rank: 2}
      run: {workers: 1}

  # The losses and offsets of GLMs in other kinds.
  fm-stagewise-quantile:
    job:
      data: {<<: *narrow, label: price, offset: years}
      model: {kind: fm, quantile: 0.8, rank: 2}
  mlp-tweedie:
    job:
      data: {<<: *table, label: claim, offset: years}
      model: {kind: mlp, loss: tweedie, hidden: [6], l2: 1e-3}
      run: {epochs: 2}
  fm-gamma:
    job:
      data: {<<: *table, label: amount, offset: years}
      model: {kind: fm, loss: gamma, rank: 2}
      run: {epochs: 2}
  fm-tweedie:
    job:
      data: {<<: *table, label: claim, exposure: years}
      model: {kind: fm, power: 1.3, rank: 2}
      optimizer: {kind: sgd}
      run: {epochs: 2}
  mlp-quantile:
    job:
      data: {<<: *table, label: price, offset: years}
      model: {kind: mlp, quantile: 0.8, hidden: [6]}
      run: {epochs: 2}
