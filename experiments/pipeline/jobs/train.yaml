# A template of Airflow: the DAG posts it to /v1/jobs.
name: daily
data:
  train:
    path: {{ warehouse }}
    table: examples
    select: [country, age, category, price, device, clicked]
    where: day = '{{ params.day }}' and not held_out
    order: impression_id
  label: clicked
model: logistic
output: daily-{{ params.day }}
