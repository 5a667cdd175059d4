// Usage: node search.js SITE PHRASE...
// Prints the paths of the results for each phrase as JSON, best first. It runs the library and the index of the built
// site with the same call as mdBook's searcher.js, so the ranking is that of the browser.
const fs = require("node:fs");
const vm = require("node:vm");

const [site, ...phrases] = process.argv.slice(2);
const page = vm.createContext({search: {}, console});
page.window = page;
for (const pattern of ["elasticlunr-*.js", "searchindex-*.js"]) {
  const [file] = fs.globSync(`${site}/${pattern}`);
  vm.runInContext(fs.readFileSync(file, "utf8"), page);
}

const {index, search_options: options, doc_urls: paths} = page.search;
const loaded = page.elasticlunr.Index.load(index);
console.log(JSON.stringify(phrases.map(phrase => loaded.search(phrase, options).map(result => paths[result.ref]))));
