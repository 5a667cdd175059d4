// This file implements the header, the controls, and the panels that show the state at the cursor.

const $ = id => document.getElementById(id);

// stepTimes returns the times at which the arrow keys stop, in ascending order.
function stepTimes() {
  const events = [...(view.protocol ? T.entries : []), ...incidents];
  const times = [...events.map(e => e.at), ...listedCalls.map(c => c.begin), D.failure ? D.failure.at : T.end];
  return [...new Set(times)].sort((a, b) => a - b);
}

function element(tag, text, cls) {
  const e = document.createElement(tag);
  if (text !== undefined) e.textContent = text;
  if (cls) e.className = cls;
  return e;
}

// lastBy returns the last index in the sorted list whose value is at most t, or -1 if there is none.
function lastBy(list, value, t) {
  let low = -1, high = list.length;
  while (low + 1 < high) {
    const m = (low + high) >> 1;
    if (value(list[m]) <= t) low = m; else high = m;
  }
  return low;
}

// splitFailure separates the sentence that explains a failure from the details that follow it, such
// as a stack trace or the state of each node.
function splitFailure(failure) {
  const text = failure.text.trim();
  const end = text.search(D.program ? /\n/ : /\n|; \[/);
  if (end < 0) return { headline: text || failure.explanation || "A check failed.", details: "" };
  return { headline: text.slice(0, end), details: text.slice(end).replace(/^(\n|; )/, "") };
}

function fillFailure() {
  const { headline, details } = splitFailure(D.failure);
  const later = D.laterFailures.map(f => `later ${f.check}, ${seconds(f.at)} s: ${f.text.split("\n")[0]}`);
  $("headline").textContent = headline;
  $("said").textContent = [details, ...later].filter(Boolean).join("\n");
  $("means").textContent = `Failed at ${seconds(D.failure.at)} s. ${headline === D.failure.explanation ? "" : D.failure.explanation}`;
}

function fillHeader() {
  const incomplete = !D.failure && D.incomplete;
  $("check").textContent = D.failure?.check ?? (incomplete ? "incomplete" : "ok");
  $("check").classList.toggle("ok", !D.failure && !incomplete);
  $("check").classList.toggle("incomplete", incomplete);
  if (D.failure) fillFailure();
  else if (incomplete) $("headline").textContent = "No check failed, but a fault or a step did not run.";
  else $("headline").textContent = "All checks passed.";
  $("facts").append(D.commit ? `commit ${D.commit} · ` : "", element("code", D.replay));
  if (D.options) {
    const options = element("details", D.options);
    options.prepend(element("summary", "options"));
    $("facts").append(options);
  }
}

// fillDisputed lists the values that nodes stored for the instances named in the failure.
function fillDisputed() {
  if (!D.disputed || !D.disputed.length) return;
  const head = element("tr");
  for (const t of ["instance", "ballot", "stored on", "value", ""]) head.append(element("th", t));
  $("disputed").append(head);
  for (const h of D.disputed) {
    const tr = element("tr");
    for (const t of [h.instance, h.ballot, h.nodes.map(n => "n" + n).join(" "), h.value]) tr.append(element("td", t));
    tr.append(element("td", h.chosen ? "chosen" : "", "serves"));
    $("disputed").append(tr);
  }
}

function fillKinds() {
  for (const group of Object.keys(GROUPS)) {
    const count = T.arrows.filter(a => (groupOf[a.kind] || "identity") === group).length;
    if (!count) continue;
    const l = element("label"), box = element("input"), name = element("span", `${group} ${count}`);
    box.type = "checkbox";
    box.checked = !view.hidden.has(group);
    box.onchange = () => { if (box.checked) view.hidden.delete(group); else view.hidden.add(group); draw(); };
    name.style.color = `var(--${group})`;
    l.append(box, name);
    l.title = GROUPS[group].join(", ");
    $("kinds").append(l);
  }
}

const PROTOCOL_LEGEND = [["follower", "follower"], ["pre-vote or candidate", "candidate"], ["master", "master"], ["holds the master lease", "lease"],
  ["overlapping leases", "bad"], ["learner", "learner"], ["down", "blank"], ["client request pending", "dim"], ["fault, or slow or full disk", "warn"]];
const PROGRAM_LEGEND = [["follower", "follower"], ["candidate in an election", "candidate"], ["master (leader)", "master"], ["down", "blank"],
  ["successful call", "lease"], ["other call", "dim"], ["marked call", "warn"]];

function fillLegend() {
  $("legend").replaceChildren();
  for (const [text, ink] of view.protocol ? PROTOCOL_LEGEND : PROGRAM_LEGEND) {
    const s = element("span"), i = element("i");
    i.style.background = `var(--${ink})`;
    s.append(i, text);
    $("legend").append(s);
  }
  $("legend").append(view.protocol ? "numbers below a line: commit index · " : "", "◆ fault · ▸ start · ✕ crash · ϟ power loss");
}

// These are the rows of the state table. Each has a label and an accessor. An in-memory row may also
// have an accessor for the durable value, and is highlighted if the two values differ.
const inMemory = [["role", s => s.role], ["ballot", s => s.ballot], ["promised", s => s.promised, s => s.durable.promised],
  ["commit", s => s.commit], ["applied", s => s.applied], ["last accepted", s => s.last, s => s.durable.last], ["waiting for", s => s.waiting]];
const onDisk = [["promised", s => s.durable.promised], ["commit", s => s.durable.commit], ["last accepted", s => s.durable.last],
  ["checkpoint", s => s.up ? s.durable.checkpoint : ""]];
const drift = s => s.ppm;
const exemption = s => s.exemption;

// A program's run records only part of the state. recorded holds the accessors that have data.
const accessors = [...inMemory, ...onDisk].flatMap(row => row.slice(1)).concat(drift, exemption);
const recorded = new Set(accessors.filter(value => !D.program || T.lanes.some(l => l.states.some(value))));

function stateRow(name, at, cell) {
  const tr = element("tr");
  tr.append(element("th", name));
  for (const s of at) {
    const [text, cls] = s ? cell(s) : ["–", "down"];
    tr.append(element("td", text === "" ? "–" : text, cls));
  }
  return tr;
}

function groupRow(name) {
  const tr = element("tr", undefined, "group");
  tr.append(element("th", name));
  return tr;
}

function fillState() {
  const at = T.lanes.map(l => l.states[lastBy(l.states, s => s.at, view.cursor)]);
  const table = $("state");
  table.replaceChildren();
  const head = element("thead"), line = element("tr");
  line.append(element("th"));
  T.lanes.forEach((l, n) => line.append(element("th", l.name, guilty.has(n) ? "wrong" : "")));
  head.append(line);
  table.append(head, stateRow("process", at, s => s.up ? ["up", ""] : ["down", "down"]), groupRow("in memory"));
  for (const [name, value, durable] of inMemory) {
    if (!recorded.has(value)) continue;
    table.append(stateRow(name, at, s => s.up ? [value(s), recorded.has(durable) && durable(s) !== value(s) ? "memory" : ""] : ["–", "down"]));
  }
  const durableRows = onDisk.filter(([, value]) => recorded.has(value));
  if (durableRows.length) table.append(groupRow("durable"));
  for (const [name, value] of durableRows) table.append(stateRow(name, at, s => [value(s), ""]));
  table.append(groupRow("environment"));
  extra(table, "serves reads", l => during(l.leases) ? "until " + seconds(goesTo(during(l.leases))) : "no", text => text === "no" ? "down" : "serves");
  if (recorded.has(drift)) extra(table, "clock drift", (l, n) => at[n] && at[n].ppm ? at[n].ppm + " ppm" : "no", () => "");
  extra(table, "faults", l => (during(l.pauses) ? "paused " : "") + (during(l.disk) ? "disk " + during(l.disk).text : "") || "–", () => "");
  if (recorded.has(exemption)) extra(table, "exempt from recovery", (l, n) => at[n] && at[n].exemption || "no", text => text === "no" ? "down" : "memory");
  wide(table, "budget", during(T.budget), b => b.text.startsWith("fault budget exceeded") ? "wrong" : "");
  wide(table, "links cut", during(T.partitions), () => "wrong");
}

// wide adds a row with a single cell that spans all nodes.
function wide(table, name, span, cls) {
  if (!span) return;
  const tr = element("tr"), td = element("td", span.text, cls(span));
  td.colSpan = T.lanes.length;
  tr.append(element("th", name), td);
  table.append(tr);
}

const during = spans => spans.findLast(s => s.begin <= view.cursor && view.cursor <= endOf(s));

function extra(table, name, value, cls) {
  const tr = element("tr");
  tr.append(element("th", name));
  T.lanes.forEach((l, n) => { const text = value(l, n); tr.append(element("td", text, cls(text))); });
  table.append(tr);
}

function fillLines() {
  const list = $("lines"), here = lastBy(T.entries, e => e.at, view.cursor);
  list.replaceChildren();
  let current = null;
  for (let i = Math.max(0, here - 60); i < Math.min(T.entries.length, here + 30); i++) {
    const e = T.entries[i];
    const li = element("li", undefined, `${e.kind}${i === here ? " now" : ""}${i > here ? " later" : ""}`);
    li.append(element("time", seconds(e.at)), element("span", e.node < 0 ? "--" : "n" + e.node), element("span", e.text.split("\n")[0]));
    li.onclick = () => moveTo(e.at);
    list.append(li);
    if (i === here) current = li;
  }
  if (current) list.scrollTop = current.offsetTop - list.offsetTop - list.clientHeight / 2;
}

function fillDecisions() {
  // The editor has its own list, and needs this one only to explain the numbered markers.
  $("decisions-panel").hidden = Boolean(D.editor) && (D.decisions.length === 0 || D.decisions.length > NUMBERED);
  if ($("decisions-panel").hidden) return;
  $("count").textContent = "injected faults and delays: " + D.decisions.length;
  const most = 3000;
  for (const [i, d] of D.decisions.slice(0, most).entries()) {
    const li = element("li");
    li.append(element("b", D.decisions.length <= NUMBERED ? i + 1 : ""), element("time", seconds(d.at)), element("span", d.text));
    li.onclick = () => moveTo(d.at);
    $("decisions").append(li);
  }
  if (D.decisions.length > most) $("decisions").append(element("li", "… shrink the run to see all decisions"));
}

// moveTo moves the cursor to time t. On a program's page, it also selects call, if there is one.
function moveTo(t, call = null) {
  view.call = call;
  view.cursor = Math.min(Math.max(t, 0), T.end);
  const span = view.to - view.from;
  if (view.cursor < view.from || view.cursor > view.to) { view.from = Math.max(0, view.cursor - span / 2); view.to = view.from + span; }
  $("now").textContent = seconds(view.cursor) + " s";
  $("slider").value = Math.round(view.cursor / Math.max(T.end, 1) * 1e6);
  if (view.protocol) {
    fillState();
    fillLines();
  }
  if (D.program) followCursor();
  view.onMove?.();
  draw();
}

function zoom(factor, around) {
  const span = Math.min(Math.max((view.to - view.from) * factor, 2e4), T.end * 1.05);
  const share = (around - view.from) / (view.to - view.from);
  view.from = Math.max(around - span * share, -T.end * .02);
  view.to = view.from + span;
  draw();
}

// show sets the visible time range to [from, to].
function show(from, to) {
  view.from = Math.max(0, from);
  view.to = Math.max(to, view.from + 2e4);
  draw();
}

function whole() { show(0, T.end * 1.06); }

// The page of a failure opens on at least FEWEST_EVENTS and at most MOST_EVENTS events.
const FEWEST_EVENTS = 24, MOST_EVENTS = 60;

// rangeBefore returns the time range of the last events up to time at. The cause of a failure often lies within a
// millisecond, so the range ends at a long pause, which would squeeze these events under the line of the failure.
function rangeBefore(at) {
  const end = lastBy(T.entries, e => e.at, at) + 1;
  const events = T.entries.slice(Math.max(end - MOST_EVENTS, 0), end).reverse();
  let span = 2e4;
  for (const [i, e] of events.entries()) {
    if (i >= FEWEST_EVENTS && at - e.at > 10 * span) break;
    span = Math.max(span, at - e.at);
  }
  return [at - span * 1.05, at + span * .1];
}

function failure() {
  const at = D.failure ? D.failure.at : T.end;
  if (D.program) show(...rangeAround(at));
  else if (D.failure) show(...rangeBefore(at));
  else show(at - Math.min(at, D.lease * 1.2), at + D.lease * .12);
  moveTo(missingWatch?.begin ?? at, missingWatch);
  if (D.program) scrollToCursor();
}

function step(by) {
  const times = stepTimes();
  const here = lastBy(times, t => t, view.cursor);
  moveTo(times[Math.min(Math.max(here + by, 0), times.length - 1)]);
}

function hitAt(px, py) {
  let best = null, least = 6;
  for (const h of hits) {
    if (h.rect) {
      const [a, b, w, t] = h.rect;
      if (px >= a && px <= a + w && py >= b && py <= b + t) return h;
      continue;
    }
    const [x1, y1, x2, y2] = h.seg, len = (x2 - x1) ** 2 + (y2 - y1) ** 2 || 1;
    const s = Math.min(1, Math.max(0, ((px - x1) * (x2 - x1) + (py - y1) * (y2 - y1)) / len));
    const d = Math.hypot(px - x1 - s * (x2 - x1), py - y1 - s * (y2 - y1));
    if (d < least) { least = d; best = h; }
  }
  return best;
}

function listen() {
  let held = null;
  canvas.onwheel = e => { e.preventDefault(); zoom(e.deltaY > 0 ? 1.25 : .8, timeAt(e.offsetX)); };
  canvas.onpointerdown = e => { held = { px: e.offsetX, from: view.from, to: view.to, moved: false }; canvas.setPointerCapture(e.pointerId); };
  canvas.onpointerup = e => {
    if (held && !held.moved) {
      const call = hitAt(e.offsetX, e.offsetY)?.call;
      if (call) selectCall(call);
      else moveTo(timeAt(e.offsetX));
    }
    held = null;
  };
  canvas.onpointerleave = () => { $("tip").hidden = true; };
  canvas.onpointermove = e => {
    if (held && Math.abs(e.offsetX - held.px) > 3) {
      held.moved = true;
      const d = (e.offsetX - held.px) / (width() - GUTTER - 12) * (held.to - held.from);
      view.from = held.from - d;
      view.to = held.to - d;
      return draw();
    }
    const h = hitAt(e.offsetX, e.offsetY), tip = $("tip");
    tip.hidden = !h;
    if (!h) return;
    tip.textContent = h.tip;
    tip.style.left = Math.min(e.clientX + 14, innerWidth - tip.offsetWidth - 10) + "px";
    tip.style.top = Math.min(e.clientY + 14, innerHeight - tip.offsetHeight - 10) + "px";
  };
  $("slider").oninput = e => moveTo(e.target.value / 1e6 * T.end);
  $("all").onclick = whole;
  $("jump").onclick = failure;
  $("in").onclick = () => zoom(.6, view.cursor);
  $("out").onclick = () => zoom(1.6, view.cursor);
  $("theme").onclick = () => theme(document.documentElement.dataset.theme === "dark" ? "light" : "dark");
  document.onkeydown = e => {
    const act = { ArrowLeft: () => step(-1), ArrowRight: () => step(1), "+": () => zoom(.6, view.cursor), "=": () => zoom(.6, view.cursor),
      "-": () => zoom(1.6, view.cursor), f: failure, Home: whole, PageUp: () => step(-20), PageDown: () => step(20) }[e.key];
    if (!act || e.ctrlKey || e.metaKey || e.altKey || e.target.matches("select, #seed")) return;
    e.preventDefault();
    act();
  };
  window.onresize = draw;
}

function theme(name) {
  document.documentElement.dataset.theme = name;
  readColours();
  draw();
}

// fillPage fills the parts of the page that depend on the run but not on the cursor.
function fillPage() {
  for (const id of ["said", "means", "facts", "disputed", "kinds", "decisions"]) $(id).replaceChildren();
  document.title = D.title;
  fillHeader();
  fillDisputed();
  fillKinds();
  fillLegend();
  if (D.program) setUpProgram();
  else fillDecisions();
}

fillPage();
listen();
theme(matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
failure();
if (!D.failure && (D.program || T.arrows.length < 600)) whole(); // a run without a failure is easiest to read from the start
