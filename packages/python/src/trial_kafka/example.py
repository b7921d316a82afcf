"""Prints the service of the guide "Test your service": `python -m trial_kafka.example > billing.py`."""

from importlib.resources import files

if __name__ == "__main__":
    print(files("trial_kafka").joinpath("billing.py.txt").read_text(encoding="utf-8"), end="")
