# The job of folder.sh. For long documents, also try the kind lda; for searching, lsi with more topics.
data: {train: ../docs}
model: {kind: nmf, topics: 12}
output: runs/folder
