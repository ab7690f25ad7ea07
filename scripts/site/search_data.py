"""Writes what search.js searches: one entry for each section of the users' pages and for each public name, and an index of their words."""

import json
import re
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path

import api
import manual
import navigation

FIELD_WEIGHTS = {"heading": 4, "page": 2, "name": 3, "synonyms": 2, "text": 1}
# The parameters of the ranking function BM25. B is low, so that a section does not win merely because it is short.
K1, B = 1.2, 0.3
API_WEIGHT = 0.4
API_KINDS = {"file": "header", "define": "macro", "typedef": "type", "friend": "function"}


def terms_of(text: str) -> list[str]:
    """Splits a text as termsOf in search.js does."""
    words = re.findall(r"\w+", text.lower(), re.ASCII)
    return words + [part for word in words if "_" in word for part in word.split("_") if part]


def index_of(entries: list[dict[str, str]], weights: list[float]) -> dict[str, dict[int, float]]:
    """Maps each word to the numbers of the entries that contain it, each with a score that does not yet consider how rare the word is."""
    index: dict[str, dict[int, float]] = {}
    for field, field_weight in FIELD_WEIGHTS.items():
        texts = [terms_of(entry.get(field, "")) for entry in entries]
        average = sum(map(len, texts)) / sum(map(bool, texts))
        for number, terms in enumerate(texts):
            for term, count in Counter(terms).items():
                score = count * (K1 + 1) / (count + K1 * (1 - B + B * len(terms) / average))
                scores = index.setdefault(term, {})
                scores[number] = round(scores.get(number, 0) + score * field_weight * weights[number], 2)
    return index


def write(file: Path, book: manual.Manual, reference: api.Reference) -> None:
    pages = [("Start page", book.start),
             *((top.title, page) for top in book.groups for group in top.with_nested() for page in group.pages)]
    entries: list[dict[str, str]] = []
    weights: list[float] = []
    for kind, page in pages:
        weight = next((weight for pattern, weight in navigation.SEARCH_WEIGHTS.items() if fnmatchcase(page.path, pattern)), 0)
        for section in page.sections:
            if weight and (section.text or section.code or not section.heading):
                # The first line is the prose, and the others are the code.
                text = "\n".join(" ".join(line.split()).strip("· ") for line in [section.text, *section.code.splitlines()])
                entries.append({"url": f"{page.url}#{section.anchor}".rstrip("#"), "page": page.title, "heading": section.heading,
                                "name": "", "kind": kind, "text": text})
                if not section.heading and page.path in navigation.SEARCH_SYNONYMS:
                    entries[-1]["synonyms"] = navigation.SEARCH_SYNONYMS[page.path]
                weights.append(weight)
    overloads = set()
    for name in reference.names:
        if name.needs_comment and name.name not in overloads:
            overloads.add(name.name)
            entries.append({"url": name.url, "page": "", "heading": "", "name": name.name,
                            "kind": f"API {API_KINDS.get(name.kind, name.kind)}", "text": f"{name.brief} {name.details}".strip()})
            weights.append(API_WEIGHT)
    # A script and not a JSON file, because browsers do not let a page from file:// fetch other files.
    index = json.dumps(list(index_of(entries, weights).items()), separators=(",", ":"))
    file.write_text(f"const SEARCH_ENTRIES = {json.dumps(entries, indent=0)};\nconst SEARCH_INDEX = {index};\n", "utf-8")
