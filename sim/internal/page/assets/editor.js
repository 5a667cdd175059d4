// This file lets the reader edit a run. The fragment of the page's address names the run and lists the
// edits. Each control only changes that address, and package whatif turns the address into a new run.
// An address can come from anybody, so its parts are only ever inserted into the page as text.

const LEASE_WIDTH = 190; // pixels of the timeline for one lease period when a run opens
const MAX_CHECKBOXES = 200; // number of faults that are listed until the reader asks for all

const menu = D.editor.menu; // null unless this is the static site
let shownAddress = ""; // address of the run in D
let simulating = false;

const currentAddress = () => location.hash.slice(1);
const shortSeconds = t => (Math.floor(t / 1e6) / 1e3).toFixed(3);

async function askServer(request) {
  const response = await fetch("run", { method: "POST", body: request }).catch(() => {
    throw new Error("The simulator does not respond. Start arakoon-sim show --serve again.");
  });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

// followAddress shows the run that the address names. After an error, the page keeps the previous run
// and returns to its address.
async function followAddress() {
  if (simulating || currentAddress() === shownAddress) return;
  const address = currentAddress();
  const start = performance.now();
  setSimulating(true);
  try {
    const ask = menu ? askWorker : askServer;
    const response = JSON.parse(await ask(JSON.stringify({ address, previous: shownAddress })));
    if (response.error) throw new Error(response.error);
    shownAddress = address;
    replaceRun(response);
    $("status").textContent = `Simulated and drawn in ${Math.round(performance.now() - start)} ms`;
  } catch (error) {
    if (currentAddress() === address) history.replaceState(null, "", "#" + shownAddress);
    fillEditor();
    $("status").textContent = "";
    $("error").textContent = `${error.message}\nThe page still shows the previous run.`;
    $("error").scrollIntoView({ block: "nearest" });
  }
  setSimulating(false);
  followAddress(); // the address may have changed in the meantime
}

function setSimulating(on) {
  simulating = on;
  document.body.ariaBusy = on;
  $("save").disabled = on;
  if (!on) return;
  $("error").textContent = "";
  $("status").textContent = "Simulating…";
}

function replaceRun({ data, history }) {
  const sameRun = data.editor.run === D.editor.run;
  setData(data);
  fillPage();
  fillEditor();
  // Changing the existing frame would add an entry to the browser's history, in which Back undoes an edit.
  const frame = $("history").cloneNode();
  frame.srcdoc = history;
  frame.hidden = !history;
  $("history").replaceWith(frame);
  if (sameRun) moveTo(view.cursor);
  else openRun();
}

// openRun shows the failure of a run. Without a failure, the static site plays the run.
function openRun() {
  pause();
  failure();
  // The history is checked after all nodes have stopped, so the offending call is more useful than that time.
  const offendingCall = D.failed?.find(call => D.failure.text.split("\n")[0].includes(call.text));
  if (offendingCall) moveTo(offendingCall.begin);
  if (D.failure) return;
  show(0, Math.min(T.end * 1.06, D.lease * width() / LEASE_WIDTH));
  moveTo(D.editor.difference?.at ?? 0);
  if (menu && !matchMedia("(prefers-reduced-motion: reduce)").matches) play();
}

// setEdit adds an edit to the address, or removes the edit. kind is "add" or "clear".
function setEdit(kind, fault, present) {
  const parameters = new URLSearchParams(currentAddress());
  if (D.editor.run && !parameters.has("run")) parameters.set("run", D.editor.run);
  parameters.delete(kind, fault);
  if (present) parameters.append(kind, fault);
  location.hash = parameters;
}

// addFault injects the fault of a button at the time of the cursor.
function addFault(button) {
  const duration = "lasts" in button.dataset ? $("duration").value : "";
  const target = $("target").value;
  const lacksTarget = target === "the master" && !T.lanes.some(lane => during(lane.leases));
  const trigger = lacksTarget ? "when there is a master: " : "";
  const fault = `at ${shortSeconds(view.cursor)}s: ${trigger}${button.value} ${target} ${duration}`.trim();
  setEdit("clear", fault, false);
  setEdit("add", fault, true);
}

function selectRun(run) {
  location.hash = new URLSearchParams({ run });
}

function fillEditor() {
  const target = $("target").value;
  const targets = ["the master", ...T.lanes.map((lane, n) => "n" + n)];
  $("target").replaceChildren(...targets.map(name => new Option(name, name, false, name === target)));
  for (const select of [$("scenarios"), $("bugs")]) {
    select.value = D.editor.run;
    if (select.selectedIndex < 0) select.selectedIndex = 0;
  }
  $("seed").value = /^\d+$/.test(D.editor.run) ? D.editor.run : "";
  $("introduction").textContent = D.editor.introduction;
  $("hash").textContent = D.editor.hash;
  $("reset").disabled = !D.editor.edited;
  $("share").textContent = "Copy link";
  $("warnings").replaceChildren(...(D.editor.warnings ?? []).map(text => element("p", text)));
  fillSwitches(Math.max(MAX_CHECKBOXES, $("switches").querySelectorAll("input").length));
  fillDifference();
  layOutCluster();
}

function timeButton(at) {
  const button = element("button", shortSeconds(at) + " s", "time");
  button.title = "Move the cursor to this time";
  button.onclick = () => {
    pause();
    moveTo(at);
  };
  return button;
}

function fillSwitches(limit) {
  const faults = D.editor.switches ?? [];
  const focused = document.activeElement.value;
  $("switches").replaceChildren();
  for (const fault of faults.slice(0, limit)) {
    const box = element("input");
    box.type = "checkbox";
    box.value = fault.id;
    box.checked = fault.on;
    box.onchange = () => setEdit("clear", fault.id, !box.checked);
    const name = element("label");
    name.append(box, element("span", fault.text));
    const row = element("li");
    row.append(name, fault.at < 0 ? "" : timeButton(fault.at));
    $("switches").append(row);
    if (fault.id === focused) box.focus({ preventScroll: true });
  }
  $("more").hidden = faults.length <= limit;
  $("more").textContent = `Show all ${faults.length} faults`;
}

function fillDifference() {
  const { difference, edited } = D.editor;
  $("difference").replaceChildren();
  if (!difference) {
    if (edited) $("difference").append("The last edit did not change any event.");
    return;
  }
  const heading = element("div", "Identical to the run before the edit until ");
  heading.append(timeButton(difference.at));
  $("difference").append(heading);
  $("difference").append(element("code", "was: " + difference.was), element("code", "now: " + difference.now));
}

// captionAtCursor returns the latest captions, of which several can belong to one moment.
function captionAtCursor() {
  const { captions } = D.editor;
  const latest = captions.findLast(caption => caption.at <= view.cursor);
  if (!latest) return "The nodes start with empty disks, and look for each other.";
  return captions.filter(caption => caption.at === latest.at).map(caption => caption.text).join(" ");
}

// followCursorInEditor updates everything in the editor that depends on the cursor.
function followCursorInEditor() {
  const lastMoment = D.editor.faultsEnd;
  const tooLate = view.cursor >= lastMoment;
  $("moment").textContent = shortSeconds(view.cursor) + " s";
  $("position").value = $("slider").value;
  $("actions").disabled = tooLate;
  $("too-late").textContent = tooLate ? `Move the cursor before ${shortSeconds(lastMoment)} s, when faults end.` : "";
  $("caption").textContent = captionAtCursor();
  drawCluster();
}

function saveScenario() {
  const link = element("a");
  link.href = URL.createObjectURL(new Blob([D.editor.schedule], { type: "application/octet-stream" }));
  link.download = D.editor.file;
  link.click();
  URL.revokeObjectURL(link.href);
}

async function copyLink() {
  try {
    await navigator.clipboard.writeText(location.href);
    $("share").textContent = "Copied";
  } catch {
    prompt("Copy this address:", location.href);
  }
}

function setUpMenu() {
  $("masthead").hidden = false;
  document.body.prepend($("masthead"));
  view.hidden = new Set(["heartbeat", "identity"]); // they would crowd the timeline of a whole run
  fillPage();
  for (const item of menu) {
    const select = item.bug ? $("bugs") : $("scenarios");
    select.append(new Option(item.title, item.run));
    select.onchange = () => selectRun(select.value);
  }
  $("seed-form").onsubmit = event => {
    event.preventDefault();
    selectRun($("seed").value || Math.ceil(Math.random() * 1e6));
  };
  startWorker("{}");
}

function setUpEditor() {
  // Without an icon, the browser requests /favicon.ico and logs an error.
  document.head.append(Object.assign(element("link"), { rel: "icon", href: "data:," }));
  if (menu) setUpMenu();
  $("what-if").append($("facts")); // the command runs the saved file
  for (const button of $("actions").elements) button.onclick = () => addFault(button);
  $("play").onclick = () => player.frame === null ? play() : pause();
  $("position").oninput = $("slider").oninput;
  for (const control of [$("position"), $("slider"), canvas]) control.addEventListener("pointerdown", pause);
  $("target").onchange = drawCluster;
  $("more").onclick = () => fillSwitches(Infinity);
  $("reset").onclick = () => selectRun(D.editor.run);
  $("save").onclick = saveScenario;
  $("share").onclick = copyLink;
  $("theme").addEventListener("click", drawCluster);
  addEventListener("hashchange", followAddress);
  addEventListener("resize", () => {
    layOutCluster();
    drawCluster();
  });
  fillEditor();
  view.onMove = followCursorInEditor;
  openRun();
  followAddress();
}

setUpEditor();
