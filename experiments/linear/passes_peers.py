"""The other tools of passes.py, each as a process that prints JSON."""

import json
import sys
import time


def linear_svc(train: str, test: str) -> dict[str, float]:
    from sklearn.feature_extraction.text import TfidfVectorizer
    from sklearn.pipeline import make_pipeline
    from sklearn.svm import LinearSVC

    def read(path: str) -> tuple[list[str], list[str]]:
        with open(path, encoding="utf-8") as lines:
            rows = [json.loads(line) for line in lines]
        return [row["text"] for row in rows], [row["label"] for row in rows]

    imports = time.process_time()
    model = make_pipeline(TfidfVectorizer(), LinearSVC()).fit(*read(train))
    return {"accuracy": model.score(*read(test)), "imports": imports}


def dense_softmax(train: str, test: str) -> dict[str, float]:
    import pandas as pd
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import StandardScaler

    imports = time.process_time()
    rows, held = pd.read_csv(train), pd.read_csv(test)
    model = make_pipeline(StandardScaler(), LogisticRegression()).fit(rows.drop(columns="label"), rows.label)
    return {"accuracy": model.score(held.drop(columns="label"), held.label), "imports": imports}


def spark(train: str, test: str, l2: str, iterations: str) -> dict[str, float]:
    """Hashes the clicks, which is Spark's fastest encoding, and fits them. Only that is timed."""
    from pyspark.ml.classification import LogisticRegression
    from pyspark.ml.evaluation import MulticlassClassificationEvaluator
    from pyspark.ml.feature import FeatureHasher
    from pyspark.sql import SparkSession

    settings = {
        "spark.master": "local-cluster[2,1,5120]",
        "spark.executor.memory": "5g",
        "spark.driver.memory": "4g",
        "spark.driver.host": "127.0.0.1",
        "spark.ui.enabled": "false",
    }
    session = SparkSession.builder.config(map={**settings}).getOrCreate()
    held = session.read.parquet(test)
    held.repartition(4).count()  # starts the executors
    began = time.monotonic()
    hasher = FeatureHasher(numFeatures=1 << 20, inputCols=held.columns[1:], outputCol="features")
    learner = LogisticRegression(regParam=float(l2), standardization=False, maxIter=int(iterations))
    model = learner.fit(hasher.transform(session.read.parquet(train)))
    seconds = time.monotonic() - began
    loss = MulticlassClassificationEvaluator(metricName="logLoss").evaluate(model.transform(hasher.transform(held)))
    return {"seconds": seconds, "logloss": loss, "iterations": model.summary.totalIterations}


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](*sys.argv[2:])))
