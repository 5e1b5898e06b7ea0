"""Follows a live query: python3 follow.py http://localhost:7200/v1/services/Theatre/Seated/live"""
import json
import sys
from urllib.request import urlopen


def events(url):
    with urlopen(url, timeout=60) as response:
        for line in response:
            field, _, value = line.decode().rstrip("\n").partition(": ")
            if field == "event":
                name = value
            elif field == "data":
                yield name, json.loads(value)


for name, data in events(sys.argv[1]):
    print(name, json.dumps(data), flush=True)
