# %% [markdown]
# # What are these documents about?
#
# Run this file with Python, or cell by cell in an editor. It needs the package parley.

# %%
import numpy as np
from sklearn.model_selection import cross_val_score
from sklearn.pipeline import make_pipeline

import parley

# %% The documents are synthetic. Each has words from its subject, and two from any subject.
words = {
    "space": ["orbit", "rocket", "moon", "launch", "planet", "comet", "telescope", "crew"],
    "kitchen": ["flour", "oven", "butter", "recipe", "garlic", "simmer", "dough", "salt"],
    "sailing": ["mast", "harbour", "wind", "anchor", "keel", "tide", "crew", "salt"],
}
random = np.random.default_rng(0)
anything = np.concatenate(list(words.values()))
subjects = random.choice(list(words), 900, p=[0.5, 0.3, 0.2])
documents = [" and the ".join([*random.choice(words[s], 6), *random.choice(anything, 2)]) for s in subjects]
print(documents[0])

# %% Parley tokenizes the documents, applies TF-IDF weighting, and finds the topics.
lsi = parley.LSI(3, data={"text": {"stop": "english"}})
lsi.fit(documents)
for topic in lsi.model_.topics(top=5):
    print(f"{topic['singular_value']:5.1f}", *(f"{term['weight']:+.2f} {term['feature']}" for term in topic["terms"]))

# %% Documents on a query's subject are similar to it, even if they share no words with it.
nearest = [found["row"] - 1 for found in lsi.model_.similar(documents, "a telescope on the moon", top=3)]
for row in nearest:
    print(f"{subjects[row]}: {documents[row]}")

# %% Three dimensions are enough to classify documents by subject.
accuracy = cross_val_score(make_pipeline(lsi, parley.Classifier()), documents, subjects, cv=3).mean()
print(f"accuracy: {accuracy:.3f}")
