# Topics of the 20 newsgroups' training documents. lsi.py puts the data beside this file.
name: lsi-20news
data:
  train: {path: docword.train.txt, vocab: vocab.txt, format: uci-bow}
  text: {weight: tfidf, idf: plain}
model: {kind: lsi, topics: 100}
output: out
