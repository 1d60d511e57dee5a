"""tasks.py: a Celery application that knows nothing about brood."""

import os

from celery import Celery

app = Celery("tasks", broker=os.environ["REDIS_URL"])


@app.task
def count_lines(path):
    print(f"reading {path}")
    with open(path) as file:
        print(f"{path} has {sum(1 for _ in file)} lines")
