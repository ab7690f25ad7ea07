// The site's full-text search. It needs the stemmer of lunr.js, and the entries and the index that search_data.py writes.
"use strict";

const MOST_RESULTS = 40;
const MOST_RESULTS_PER_PAGE = 3;
// A query need not match these words, unless it has no others.
const STOP_WORDS = new Set("a an are can do does how i is my of the to what".split(" "));

function wordsOf(text) {
  return text.toLowerCase().match(/\w+/g) || [];
}

function stemOf(word) {
  return lunr.stemmer(new lunr.Token(word)).toString();
}

// An identifier such as try_acquire is found by its whole name and by its parts.
function termsOf(text) {
  return wordsOf(text).flatMap((word) => (word.includes("_") ? [word, ...word.split("_").filter(Boolean)] : [word]));
}

// Maps the number of each entry that has a form of the word to its score. A rare word scores higher.
function scoresOf(index, entries, word, asPrefix) {
  const stem = stemOf(word);
  const scores = new Map();
  for (const [term, scoresOfTerm] of index) {
    if (term[0] !== word[0]) continue;  // Stemming keeps the first letter, and is slow.
    if (asPrefix ? !term.startsWith(stem) && !stemOf(term).startsWith(stem) : stemOf(term) !== stem) continue;
    for (const [number, score] of Object.entries(scoresOfTerm)) scores.set(number, Math.max(score, scores.get(number) || 0));
  }
  const rarity = Math.log(1 + (entries.length - scores.size + 0.5) / (scores.size + 0.5));
  return new Map([...scores].map(([number, score]) => [number, score * rarity]));
}

function entriesWithAll(index, entries, words, asPrefix) {
  const all = words.map((word) => scoresOf(index, entries, word, asPrefix));
  return [...all[0].keys()].filter((number) => all.every((scores) => scores.has(number)))
      .map((number) => ({ entry: entries[number], score: all.reduce((sum, scores) => sum + scores.get(number), 0) }));
}

// Returns the entries that contain all words of the query, best first. If there are none, the words may also be prefixes.
function search(index, entries, query) {
  const words = wordsOf(query);
  if (words.length === 0) return [];
  const telling = words.filter((word) => !STOP_WORDS.has(word));
  const required = telling.length > 0 ? telling : words;
  let found = entriesWithAll(index, entries, required, false);
  if (found.length === 0) found = entriesWithAll(index, entries, required, true);

  const phrase = ` ${words.map(stemOf).join(" ")} `;
  const hasPhrase = (text) => words.length > 1 && ` ${wordsOf(text).map(stemOf).join(" ")} `.includes(phrase);
  const isQuery = (text) => wordsOf(text).map(stemOf).join() === required.map(stemOf).join();
  const wanted = query.trim().replace(/\(\)$/, "");
  const ranked = found.map(({ entry, score }) => {
    if (hasPhrase(entry.heading)) score *= 2;
    if (hasPhrase(entry.text)) score *= 1.5;
    if (!entry.heading && entry.page.toLowerCase() === wanted.toLowerCase()) score *= 3;
    // A term's definition comes before the sections that only use the term.
    if (entry.heading.toLowerCase() === wanted.toLowerCase()) score *= entry.page === "Glossary" ? 3 : 1.2;
    if (entry.synonyms?.split(",").some(isQuery)) score = 1e6;
    // A query that is spelled like an identifier asks for that name.
    if (/_|::|\.hpp/.test(wanted) && ["::", "/"].some((before) => (before + entry.name).endsWith(before + wanted))) {
      score = 1e6 - entry.name.length;
    }
    return { entry, score };
  });
  ranked.sort((a, b) => b.score - a.score);

  const counts = new Map();
  return ranked.map(({ entry }) => entry).filter((entry) => {
    const page = entry.page || entry.url;
    counts.set(page, (counts.get(page) || 0) + 1);
    return counts.get(page) <= MOST_RESULTS_PER_PAGE;
  });
}

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

// Returns the words around the first match, with the matches highlighted. It shows a line of code only if the prose has no match.
function excerpt(text, query) {
  const stems = new Set(wordsOf(query).filter((word) => !STOP_WORDS.has(word)).map(stemOf));
  const matches = (word) => termsOf(word).some((term) => stems.has(stemOf(term)));
  const lines = text.split("\n");
  const line = Math.max(0, lines.findIndex(matches));
  const words = lines[line].split(" ");
  const from = Math.max(0, words.findIndex(matches) - 10);
  const shown = (from > 0 ? "… " : "") + words.slice(from, from + 40).join(" ") + (from + 40 < words.length ? " …" : "");
  return element("p", { className: line > 0 ? "code" : "" },
                 ...shown.split(/(\w+)/).map((part) => (matches(part) ? element("mark", {}, part) : part)));
}

function showResults() {
  const query = new URLSearchParams(location.search).get("q") || "";
  const box = document.querySelector("#site-search input");
  const results = document.getElementById("search-results");
  box.value = query;
  if (query.trim() === "") {
    results.append(element("p", {}, "Type words or an API name into the search box, and press Enter."));
    box.focus();
    return;
  }
  const found = search(SEARCH_INDEX, SEARCH_ENTRIES, query);
  const count = found.length > MOST_RESULTS ? `The best ${MOST_RESULTS} of ${found.length}` : found.length || "No";
  results.append(element("p", {}, `${count} result${found.length === 1 ? "" : "s"} for “${query}”.`));
  for (const entry of found.slice(0, MOST_RESULTS)) {
    const title = entry.name || [entry.page, entry.heading].filter(Boolean).join(" › ");
    results.append(element("div", { className: "search-result" }, element("a", { href: entry.url }, title),
                           element("span", { className: "kind" }, entry.kind), excerpt(entry.text, query)));
  }
}

if (typeof document !== "undefined") showResults();  // The tests load this file without a browser.
