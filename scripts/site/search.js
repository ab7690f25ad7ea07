// The site's full-text search. It needs lunr.js and search-data.js, and indexes the entries when the search page loads.
"use strict";

const MOST_RESULTS = 40;
const MOST_RESULTS_PER_PAGE = 3;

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

function buildIndex(entries) {
  return lunr(function () {
    this.pipeline.reset();  // The default pipeline drops words such as "get" and "on", which are names in the API.
    this.pipeline.add(lunr.stemmer);
    this.b(0.3);  // A short section, such as a heading with one line, must not win merely because it is short.
    this.field("heading", { boost: 4 });
    this.field("page", { boost: 2 });
    this.field("name", { boost: 3 });
    this.field("text");
    entries.forEach((entry, id) => {
      const [heading, page, name, text] = [entry.heading, entry.page, entry.name, entry.text].map(termsOf);
      this.add({ id, heading, page, name, text }, { boost: entry.weight });
    });
  });
}

// Returns the entries that contain all words of the query, best first. If there are none, the words may also be prefixes.
function search(index, entries, query) {
  const words = wordsOf(query);
  if (words.length === 0) return [];
  const presence = lunr.Query.presence.REQUIRED;
  let found = index.query((all) => all.term(words, { presence }));
  if (found.length === 0) {
    const wildcard = lunr.Query.wildcard.TRAILING;
    found = index.query((all) => all.term(words.map(stemOf), { presence, wildcard, usePipeline: false }));
  }

  const phrase = ` ${words.map(stemOf).join(" ")} `;
  const hasPhrase = (text) => words.length > 1 && ` ${wordsOf(text).map(stemOf).join(" ")} `.includes(phrase);
  const wanted = query.trim().replace(/\(\)$/, "");
  const ranked = found.map(({ ref, score }) => {
    const entry = entries[ref];
    if (hasPhrase(entry.heading)) score *= 2;
    if (hasPhrase(entry.text)) score *= 1.5;
    if (!entry.heading && entry.page.toLowerCase() === wanted.toLowerCase()) score *= 3;
    // A term's definition comes before the sections that only use the term.
    if (entry.heading.toLowerCase() === wanted.toLowerCase()) score *= entry.page === "Glossary" ? 3 : 1.2;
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

// Returns the words around the first match in the text, with the matches highlighted.
function excerpt(text, query) {
  const stems = new Set(wordsOf(query).map(stemOf));
  const matches = (word) => termsOf(word).some((term) => stems.has(stemOf(term)));
  const words = text.split(" ");
  const from = Math.max(0, words.findIndex(matches) - 10);
  const shown = (from > 0 ? "… " : "") + words.slice(from, from + 40).join(" ") + (from + 40 < words.length ? " …" : "");
  return element("p", {}, ...shown.split(/(\w+)/).map((part) => (matches(part) ? element("mark", {}, part) : part)));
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
  const found = search(buildIndex(SEARCH_ENTRIES), SEARCH_ENTRIES, query);
  const count = found.length > MOST_RESULTS ? `The best ${MOST_RESULTS} of ${found.length}` : found.length || "No";
  results.append(element("p", {}, `${count} result${found.length === 1 ? "" : "s"} for “${query}”.`));
  for (const entry of found.slice(0, MOST_RESULTS)) {
    const title = entry.name || [entry.page, entry.heading].filter(Boolean).join(" › ");
    results.append(element("div", { className: "search-result" }, element("a", { href: entry.url }, title),
                           element("span", { className: "kind" }, entry.kind), excerpt(entry.text, query)));
  }
}

if (typeof document !== "undefined") showResults();  // The tests load this file without a browser.
