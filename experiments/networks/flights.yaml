data:
  train: {path: flights-train.csv.gz}
  test: {path: flights-test.csv.gz}
  label: {column: delay, above: 15}
  features:
    - {time: date, parts: [hour, weekday]}
    - {category: origin}
    - {category: destination}
    - {cross: [date.hour, date.weekday]}
    - {cross: [origin, destination]}
    - {cross: [origin, date.hour]}
model: {kind: wide_deep}
optimizer: {schedule: cosine}
run: {epochs: 2}
output: runs/flights
