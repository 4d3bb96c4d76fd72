data: {train: in, label: y, hash: 6}
model: logistic
run: {until: now, ranges: 1, checkpoint: {keep: 1}}
output: out
