data:
  train: {path: train.txt.gz, format: tsv, columns: [label, i1, i2, i3, i4, i5, i6, i7, i8, i9, i10, i11, i12, i13, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15, c16, c17, c18, c19, c20, c21, c22, c23, c24, c25, c26]}
  test: {path: test.txt.gz}
  label: {column: label}
  features:
    - {numeric: i1, bins: 20}
    - {numeric: i2, bins: 20}
    - {numeric: i3, bins: 20}
    - {numeric: i4, bins: 20}
    - {numeric: i5, bins: 20}
    - {numeric: i6, bins: 20}
    - {numeric: i7, bins: 20}
    - {numeric: i8, bins: 20}
    - {numeric: i9, bins: 20}
    - {numeric: i10, bins: 20}
    - {numeric: i11, bins: 20}
    - {numeric: i12, bins: 20}
    - {numeric: i13, bins: 20}
    - {category: c1, min_count: 10}
    - {category: c2, min_count: 10}
    - {category: c3, min_count: 10}
    - {category: c4, min_count: 10}
    - {category: c5, min_count: 10}
    - {category: c6, min_count: 10}
    - {category: c7, min_count: 10}
    - {category: c8, min_count: 10}
    - {category: c9, min_count: 10}
    - {category: c10, min_count: 10}
    - {category: c11, min_count: 10}
    - {category: c12, min_count: 10}
    - {category: c13, min_count: 10}
    - {category: c14, min_count: 10}
    - {category: c15, min_count: 10}
    - {category: c16, min_count: 10}
    - {category: c17, min_count: 10}
    - {category: c18, min_count: 10}
    - {category: c19, min_count: 10}
    - {category: c20, min_count: 10}
    - {category: c21, min_count: 10}
    - {category: c22, min_count: 10}
    - {category: c23, min_count: 10}
    - {category: c24, min_count: 10}
    - {category: c25, min_count: 10}
    - {category: c26, min_count: 10}
model: {kind: wide_deep, init_scale: 0.05, l2: 2e-3}
optimizer: {schedule: cosine}
run: {epochs: 16}
output: runs/criteo10k
