// This file connects the controls of the visitor's page. The page has no state besides its address, which
// holds a scenario or its name. Each click adds a step to that scenario, and the simulator runs it again
// from the beginning. The events before the new step stay the same, because runs are deterministic.

const CLICK_GAP = 20; // milliseconds of the run between the steps of clicks that arrive during a simulation

const initial = JSON.parse($("data").textContent);
let visit = null; // the run that the page shows
let shownAddress = "";
let simulating = false;
// edit holds the clicks whose run is not shown yet: the resulting scenario, and the times of their first and last
// step in milliseconds.
let edit = null;

const currentAddress = () => location.hash.slice(1);
const addressOf = run => new URLSearchParams({ run }).toString();

// selectRun shows a scenario from its beginning. run is its name or its text.
function selectRun(run) {
  edit = null;
  location.hash = addressOf(run);
  if (currentAddress() === shownAddress) showVisit(visit);
}

// addStep continues the scenario with a step at the time of the cursor.
function addStep(step) {
  pause();
  const at = edit ? edit.last + CLICK_GAP : Math.floor(cursor / 1e6) + 1;
  const before = edit?.scenario ?? visit.scenario;
  const scenario = `${before.trimEnd()}\nat ${(at / 1e3).toFixed(3)}s: ${step}\n`;
  edit = { scenario, first: edit?.first ?? at, last: at };
  location.hash = addressOf(scenario);
}

// followAddress shows the run that the address names. After an error, the page keeps the previous run
// and returns to its address.
async function followAddress() {
  if (simulating || currentAddress() === shownAddress) return;
  const address = currentAddress();
  setSimulating(true);
  const response = await askWorker(JSON.stringify({ address, visitor: true }))
    .then(JSON.parse, error => ({ error: error.message }));
  setSimulating(false);
  if (currentAddress() !== address) return followAddress(); // the response is outdated

  if (response.error) {
    history.replaceState(null, "", "#" + shownAddress);
    fillMenus();
    showError(`${response.error}\nThe page still shows the previous run.`);
  } else {
    shownAddress = address;
    showVisit(response.visit);
  }
  edit = null;
}

function setSimulating(on) {
  simulating = on;
  document.body.ariaBusy = on;
  $("status").textContent = on ? "Simulating…" : "";
}

function showError(text) {
  $("error").textContent = text;
  if (text) $("error").scrollIntoView({ block: "nearest" });
}

function showVisit(next) {
  visit = next;
  $("about").textContent = visit.introduction;
  $("introduction").classList.toggle("bug", visit.bug !== "");
  $("fix").hidden = visit.bug === "";
  $("scenario").value = visit.scenario;
  $("timeline").href = "timeline.html#" + addressOf(visit.scenario);
  showError(visit.warnings.join("\n"));
  fillMenus();
  setStory(visit.story);
  cursor = edit?.scenario === visit.scenario ? edit.first * 1e6 : story.start;
  play();
}

function fillMenus() {
  const run = initial.menu.find(item => item.title === visit.title && item.bug === (visit.bug !== ""))?.run;
  for (const select of [$("stories"), $("bugs")]) {
    select.value = run;
    if (select.selectedIndex < 0) select.selectedIndex = 0;
  }
}

// removeBug runs the same steps on the correct code.
function removeBug() {
  const comment = "# This is the correct code, with the same faults and requests as in the run with the bug.\n";
  selectRun(visit.scenario.replace(/^\s*inject .*\n/m, "").replace(/(^# .*\n)+/m, comment));
}

const throughTarget = () => $("target").value ? " through " + $("target").value : "";

function setUpClient() {
  $("client").onsubmit = event => {
    event.preventDefault();
    addStep(`set ${$("key").value} to ${$("value").value}${throughTarget()}`);
  };
  $("read").onclick = () => {
    if ($("key").reportValidity()) addStep(`get ${$("key").value}${throughTarget()}`);
  };
}

function setTheme(dark) {
  document.documentElement.dataset.theme = dark ? "dark" : "light";
}

function setUpVisit() {
  for (const item of initial.menu) {
    const select = item.bug ? $("bugs") : $("stories");
    select.append(new Option(item.title, item.run));
    select.onchange = () => selectRun(select.value);
  }
  setUpClient();
  $("nodes").onclick = ({ target }) => {
    if (target.value) addStep(`${target.value} ${target.closest(".card").id}`);
  };
  $("scenario-form").onsubmit = event => {
    event.preventDefault();
    const text = $("scenario").value.trim();
    const header = "scenario My scenario\noptions clients=0,delay=distant,sync=slow\n";
    selectRun((/^scenario /m.test(text) ? "" : header) + text + "\n");
    $("introduction").scrollIntoView({ block: "nearest" });
  };
  $("play").onclick = () => {
    if (player.frame !== null) return pause();
    if (cursor >= endOfStory()) cursor = story.start;
    play();
  };
  $("position").oninput = () => seek($("position").valueAsNumber);
  $("all-messages").onchange = draw;
  $("reset").onclick = () => selectRun(initial.menu[0].run);
  $("fix").onclick = removeBug;
  $("theme").onclick = () => setTheme(document.documentElement.dataset.theme !== "dark");
  setTheme(matchMedia("(prefers-color-scheme: dark)").matches);
  addEventListener("resize", draw);
  addEventListener("hashchange", followAddress);
  addEventListener("popstate", () => {
    if (edit && currentAddress() !== addressOf(edit.scenario)) edit = null; // Back has undone the clicks
  });
  showVisit(initial.visit);
  startWorker(JSON.stringify({ visitor: true }));
  followAddress();
}

setUpVisit();
