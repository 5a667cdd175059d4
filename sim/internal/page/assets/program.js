// This file implements the view for a run that tests a user's program: the table of calls, the list
// of faults and elections, and the calls, watches, leases and faults in the picture.

const CONTEXT_CALLS = 8; // number of calls before the failure that the picture shows at first
const BATCH = 200; // number of rows that are rendered on each side of the cursor, or added on request
const ROUTINE_NOTES = 2; // number of changes that a watch or a lease lists at first
const MAX_CELL = 240; // longer calls and results are truncated, and shown in full in a tooltip

const programCalls = D.program ? [...T.calls].sort((a, b) => a.begin - b.begin) : [];
const involvedCalls = programCalls.filter(c => c.involved);
const callsByClient = new Map(clientRows.map(client => [client, []]));
for (const c of programCalls) callsByClient.get(c.client).push(c);

const incidents = D.program ? findIncidents() : [];
const callRows = new Map(); // maps a call to its tbody, which is created when it is first rendered
let listedCalls = []; // the calls in the table, ordered by their start
const rendered = { from: 0, to: 0 }; // the range of listedCalls that has rows, because thousands of rows are slow
let failureRow = null;
let currentRow = null;

const isMarked = c => c.marks.length > 0;
const notesOf = c => c.notes ?? [];
const isWatchOrLease = c => Boolean(c.watch || c.leaseEnd);
const endOfLife = c => c.leaseEnd ? endOf({ end: c.leaseEnd }) : endOf(c);
// The page opens at the first watch that has missed events, because a test often notices them much later.
const missingWatch = involvedCalls.find(c => D.failure && c.watch && isMarked(c));
const isUnrelated = c => involvedCalls.length > 0 && !c.involved;
const numberOf = c => c.number ? "#" + c.number : "";
const nodesOf = c => c.nodes.map(n => "n" + n).join(", ");
const clip = (text, length) => text.length > length ? text.slice(0, length) + "…" : text;

function resultOf(c) {
  if (c.result) return c.result;
  if (c.end < 0) return "did not return";
  return c.outcome === "unknown" ? "unknown outcome" : c.outcome;
}

// findIncidents returns the faults, elections, restarts and the failure, ordered by time.
function findIncidents() {
  const found = D.decisions.map(faultOf);
  // The trace repeats most decisions in the simulator's own terms.
  const decided = new Set(D.decisions.map(d => d.at));
  for (const e of T.entries) {
    if (e.kind === "fault" && !decided.has(e.at)) found.push(e);
  }
  for (const lane of T.lanes) {
    lane.states.forEach((state, i) => {
      const before = lane.states[i - 1];
      const wasMaster = before?.role === "master";
      const add = (kind, text) => found.push({ at: state.at, kind, text: `${lane.name}: ${text}` });
      if (state.role === "master" && !wasMaster) add("election", "elected master");
      if (state.up && state.role !== "master" && wasMaster) add("election", "stepped down as master");
      if (!state.up && before?.up) add("exit", "went down");
    });
    for (const life of lane.processes.slice(1)) found.push({ at: life.begin, kind: "restart", text: `${lane.name}: restarted` });
  }
  if (D.failure) found.push({ at: D.failure.at, kind: "failure", text: "the test failed" });
  return found.sort((a, b) => a.at - b.at);
}

// faultOf attributes a decision to the client or node whose name starts its text.
function faultOf(decision) {
  const client = /^client (\d+)\b/.exec(decision.text);
  const node = /^n(\d)\b/.exec(decision.text);
  return { ...decision, kind: "fault", node: node ? +node[1] : -1, client: client ? +client[1] : undefined };
}

function setUpProgram() {
  document.body.classList.add("program");
  $("program").hidden = false;
  $("protocol-switch").hidden = false;
  $("decisions-panel").hidden = true;
  $("filter").hidden = !programCalls.some(isUnrelated);
  // Browsers restore the state of checkboxes when a page is reloaded.
  $("every-call").checked = false;
  $("protocol").checked = false;
  $("every-call").onchange = () => {
    fillCalls();
    followCursor();
    scrollToCursor();
  };
  $("protocol").onchange = () => {
    showProtocol($("protocol").checked);
    moveTo(view.cursor, view.call);
  };
  $("previous-mark").onclick = () => selectCall(adjacentMark(-1));
  $("next-mark").onclick = () => selectCall(adjacentMark(1));
  if (D.failure) failureRow = newFailureRow();
  showProtocol(false);
  fillCalls();
  fillIncidents();
}

function showProtocol(shown) {
  view.protocol = shown;
  $("kinds").hidden = !shown;
  $("panels").hidden = !shown;
  fillLegend();
}

function fillCalls() {
  const all = $("every-call").checked || !involvedCalls.length;
  listedCalls = all ? programCalls : involvedCalls;
  $("listed").textContent = all ? programCalls.length : `${involvedCalls.length} of ${programCalls.length}: watches, leases and the keys involved`;
  renderAroundCursor();
}

function renderAroundCursor() {
  const here = listedCalls.includes(view.call) ? listedCalls.indexOf(view.call) : lastBy(listedCalls, c => c.begin, view.cursor);
  renderCalls(here - BATCH, here + BATCH);
}

// renderCalls fills the table with listedCalls[from:to], and with buttons that extend this range.
function renderCalls(from, to) {
  rendered.from = Math.max(from, 0);
  rendered.to = Math.min(to, listedCalls.length);
  const rows = listedCalls.slice(rendered.from, rendered.to).map(rowOf);
  if (failureRow) {
    const position = lastBy(listedCalls, c => c.begin, D.failure.at) + 1 - rendered.from;
    if (position >= 0 && position <= rows.length) rows.splice(position, 0, failureRow);
  }
  const remaining = listedCalls.length - rendered.to;
  if (rendered.from > 0) rows.unshift(buttonRow(`Show earlier calls (${rendered.from} more)`, renderEarlier));
  if (remaining > 0) rows.push(buttonRow(`Show later calls (${remaining} more)`, renderLater));
  $("calls").replaceChildren($("calls").tHead, ...rows);
}

function renderEarlier() {
  const first = rowOf(listedCalls[rendered.from]);
  const offset = first.offsetTop - $("calls-pane").scrollTop;
  renderCalls(rendered.from - BATCH, rendered.to);
  $("calls-pane").scrollTop = first.offsetTop - offset;
}

function renderLater() {
  const top = $("calls-pane").scrollTop;
  renderCalls(rendered.from, rendered.to + BATCH);
  $("calls-pane").scrollTop = top;
}

function buttonRow(text, action) {
  const body = element("tbody");
  const cell = wideCell("", 7);
  cell.append(element("button", text));
  body.insertRow().append(cell);
  body.onclick = action;
  return body;
}

function rowOf(c) {
  if (!callRows.has(c)) callRows.set(c, newCallRow(c));
  return callRows.get(c);
}

function newCallRow(c) {
  const body = element("tbody");
  body.classList.toggle("marked", isMarked(c));
  body.classList.toggle("unrelated", isUnrelated(c));
  body.onclick = () => moveTo(c.begin, c);
  const time = element("td", seconds(c.begin));
  time.title = periodOf(c);
  body.insertRow().append(element("td", c.number ?? ""), time, element("td", c.client), element("td", nodesOf(c) || "–"),
    codeCell(c.text), codeCell(resultOf(c)), codeCell(c.source ?? ""));
  for (const m of c.marks) {
    const row = body.insertRow();
    const text = wideCell(m.text, 6);
    text.prepend(element("b", m.kind));
    row.className = "mark";
    row.append(element("td"), text);
  }
  appendNotes(body, c);
  return body;
}

// appendNotes lists the life of a watch or a lease. A button stands for all but the last changes.
function appendNotes(body, c) {
  const folded = new Set(notesOf(c).filter(n => n.routine).slice(0, -ROUTINE_NOTES));
  const [firstFolded] = folded;
  for (const note of notesOf(c)) {
    if (!folded.has(note)) body.append(newNoteRow(c, note));
    if (note !== firstFolded) continue;
    const row = newNoteRow(c, { at: note.at, text: "" });
    row.lastChild.append(element("button", `Show earlier changes (${folded.size} more)`));
    row.onclick = event => {
      event.stopPropagation();
      for (const shown of body.querySelectorAll(".note")) shown.remove();
      for (const each of c.notes) body.append(newNoteRow(c, each));
    };
    body.append(row);
  }
}

function newNoteRow(c, note) {
  const row = element("tr", undefined, "note");
  row.append(element("td"), element("td", seconds(note.at)), wideCell("", 2), wideCell(note.text, 3));
  row.onclick = event => {
    event.stopPropagation();
    moveTo(note.at, c);
  };
  return row;
}

function newFailureRow() {
  const body = element("tbody", undefined, "failure");
  const text = clip(splitFailure(D.failure).headline, MAX_CELL);
  body.insertRow().append(element("td", "FAIL"), element("td", seconds(D.failure.at)), wideCell(text, 5));
  body.onclick = () => moveTo(D.failure.at);
  return body;
}

function codeCell(text) {
  const cell = element("td", clip(text, MAX_CELL), "code");
  if (text.length > MAX_CELL) cell.title = text;
  return cell;
}

function wideCell(text, columns) {
  const cell = element("td", text);
  cell.colSpan = columns;
  return cell;
}

function periodOf(c) {
  if (c.end < 0) return `started at ${seconds(c.begin)} s and ${c.watch ? "stayed open" : "did not return"}`;
  return `${seconds(c.begin)} to ${seconds(c.end)} s (${((c.end - c.begin) / 1e6).toFixed(3)} ms)`;
}

function fillIncidents() {
  for (const incident of incidents) {
    const li = element("li", undefined, incident.kind);
    li.append(element("time", seconds(incident.at)), element("span", clip(incident.text, MAX_CELL)));
    li.onclick = () => moveTo(incident.at);
    $("incidents").append(li);
  }
}

// selectCall moves the cursor to a call. If the filter hides the call, it turns the filter off.
function selectCall(c) {
  if (!listedCalls.includes(c)) {
    $("every-call").checked = true;
    fillCalls();
  }
  moveTo(c.begin, c);
}

// adjacentMark returns the nearest marked call in the table before (-1) or after (1) the cursor, or
// undefined if there is none.
function adjacentMark(direction) {
  const selected = listedCalls.indexOf(view.call);
  const here = selected >= 0 ? selected : lastBy(listedCalls, c => c.begin, view.cursor) + .5;
  if (direction < 0) return listedCalls.findLast((c, i) => i < here && isMarked(c));
  return listedCalls.find((c, i) => i > here && isMarked(c));
}

function rowAtCursor() {
  if (listedCalls.includes(view.call)) return rowOf(view.call);
  const call = listedCalls[lastBy(listedCalls, c => c.begin, view.cursor)];
  if (failureRow && D.failure.at <= view.cursor && (!call || call.begin <= D.failure.at)) return failureRow;
  return call ? rowOf(call) : null;
}

// followCursor highlights the call and the incident at the cursor. It scrolls only if they are out
// of view, so that a row does not move when it is clicked.
function followCursor() {
  currentRow?.classList.remove("now");
  currentRow = rowAtCursor();
  currentRow?.classList.add("now");
  if (!currentRow?.isConnected) renderAroundCursor();
  const list = $("incidents");
  const incident = list.children[lastBy(incidents, e => e.at, view.cursor)];
  list.querySelector(".now")?.classList.remove("now");
  incident?.classList.add("now");
  if (!inView($("calls-pane"), currentRow, $("calls").tHead.offsetHeight)) scrollToCursor();
  if (!inView(list, incident, 0)) scrollPane(list, incident);
  $("previous-mark").disabled = !adjacentMark(-1);
  $("next-mark").disabled = !adjacentMark(1);
}

function inView(pane, item, headerHeight) {
  if (!item) return false;
  const top = item.offsetTop - pane.scrollTop;
  // A watch with many events may be taller than the pane.
  if (item.offsetHeight > pane.clientHeight - headerHeight) return top < pane.clientHeight && top + item.offsetHeight > headerHeight;
  return top >= headerHeight && top + item.offsetHeight <= pane.clientHeight;
}

// scrollPane places item near the bottom of pane, because the earlier items explain it.
function scrollPane(pane, item) {
  pane.scrollTop = item ? item.offsetTop + item.offsetHeight - pane.clientHeight * .85 : 0;
}

function scrollToCursor() {
  scrollPane($("calls-pane"), currentRow);
}

// rangeAround returns the time range that explains a failure at time at. It covers the last few
// calls before the failure and the last marked call that is involved. If the program continued after
// the failure, it also covers the last such call before the failure.
function rangeAround(at) {
  if (missingWatch) return rangeOfGap(missingWatch);
  const earlier = (involvedCalls.length ? involvedCalls : programCalls).filter(c => c.begin <= at);
  const marked = involvedCalls.filter(isMarked);
  let from = earlier.slice(-CONTEXT_CALLS)[0]?.begin ?? at - D.lease;
  let to = at;
  for (const c of [marked.findLast(c => c.begin <= at), marked.at(-1)]) {
    if (!c) continue;
    from = Math.min(from, c.begin);
    to = Math.max(to, c.begin, c.end);
  }
  const span = Math.max(to - from, 1e6);
  return [to - span * 1.06, to + span * .12];
}

// rangeOfGap returns the time range from the last data that the client received to the start of a watch.
function rangeOfGap(watch) {
  const times = callsByClient.get(watch.client).flatMap(c => c.watch ? notesOf(c).filter(n => n.routine).map(n => n.at) : [c.begin]);
  const from = times.reduce((latest, at) => at < watch.begin ? Math.max(latest, at) : latest, 0);
  const to = notesOf(watch).find(n => n.at > watch.begin)?.at ?? watch.begin;
  const margin = Math.max(to - from, 1e6) * .25;
  return [from - margin, to + margin];
}

function drawProgramCalls(g) {
  clientRows.forEach((client, row) => {
    const top = rowTop(row);
    const visible = callsByClient.get(client).filter(c => c.begin <= view.to && Math.max(endOf(c), endOfLife(c)) >= view.from);
    for (const c of visible.filter(isWatchOrLease)) drawLife(g, c, top);
    const standsOut = c => isMarked(c) || c === view.call;
    const prominent = visible.filter(standsOut);
    // Prominent calls are drawn last, so that concurrent calls do not cover them.
    for (const c of [...visible.filter(c => !standsOut(c)), ...prominent]) drawProgramCall(g, c, top);
    // Labels compete for space. Involved calls and later calls take precedence.
    prominent.reverse().sort((a, b) => isUnrelated(a) - isUnrelated(b));
    for (const c of prominent) labelProminentCall(g, c, top);
    visible.forEach((c, i) => {
      if (!standsOut(c)) labelCall(g, c, top, visible[i + 1]);
    });
  });
}

const leftOf = c => Math.max(x(c.begin), GUTTER);

// drawLife draws a watch, or below it a lease, as a thin line with a tick for each note.
function drawLife(g, c, top) {
  const y = top + (c.watch ? 22 : 29);
  const left = leftOf(c);
  const length = Math.min(x(endOfLife(c)), width()) - left;
  g.fillStyle = isMarked(c) ? colour.warn : c.watch ? colour.lease : colour.dim;
  g.fillRect(left, y, length, 1.5);
  hits.unshift({ rect: [left, y - 3, length, 7], call: c, get tip() { return describeCall(c); } });
  for (const note of notesOf(c)) {
    if (note.at < view.from || note.at > view.to) continue;
    const reach = note.routine ? 2 : 4;
    g.fillRect(x(note.at) - 1, y - reach, 2, 2 * reach + 1.5);
    hits.unshift({ rect: [x(note.at) - 3, y - 4, 6, 9], call: c, tip: `${numberOf(c)} ${note.text}\n${seconds(note.at)}` });
  }
}

function drawProgramCall(g, c, top) {
  const end = c.watch ? c.begin : endOf(c); // drawLife draws the rest of a watch
  if (end < view.from) return;
  const marked = isMarked(c);
  const left = leftOf(c);
  const w = Math.max(Math.min(x(end), width()) - left - 1, marked ? 6 : 2);
  let thickness = marked ? 13 : 7;
  if (c.end < 0 && !c.watch) thickness = 3; // the bar extends to the end of the run, and must not hide later calls
  const shape = [left, top + 22.5 - thickness / 2, w, thickness];
  g.fillStyle = marked ? colour.warn : c.outcome === "ok" ? colour.lease : colour.dim;
  g.globalAlpha = isUnrelated(c) ? .35 : 1;
  g.fillRect(...shape);
  g.globalAlpha = 1;
  if (c === view.call) {
    g.strokeStyle = colour.cursor;
    g.lineWidth = 1.5;
    g.strokeRect(...shape);
  }
  // hitAt returns the first match, so a call takes precedence over the calls below it.
  hits.unshift({ rect: [left - 1, shape[1] - 3, w + 3, thickness + 6], call: c, get tip() { return describeCall(c); } });
}

function describeCall(c) {
  const route = clientName(c.client) + (c.nodes.length ? " to " + nodesOf(c) : "");
  const lines = [`${numberOf(c)} ${route}: ${clip(c.text, MAX_CELL)}`.trim(), "result: " + clip(resultOf(c), MAX_CELL), periodOf(c), c.source];
  return [...lines, ...c.marks.map(m => `${m.kind}: ${m.text}`)].filter(Boolean).join("\n");
}

function labelProminentCall(g, c, top) {
  const kinds = c.marks.map(m => m.kind).join(", ");
  const name = `${numberOf(c)} ${kinds}`.trim();
  g.font = `${isUnrelated(c) ? 400 : 700} 12px system-ui, sans-serif`;
  for (const text of [`${name} ${clip(c.text, 40)}`, name, numberOf(c)]) {
    const w = g.measureText(text).width;
    const px = Math.min(leftOf(c) + 1, width() - w - 4);
    if (!free(px, top + 13, w + 6)) continue;
    label(g, text, px, top + 13, kinds ? colour.warn : colour.fg);
    break;
  }
  g.font = "12px system-ui, sans-serif";
}

// labelCall draws the longest label that fits between the start of c and the start of the next call.
function labelCall(g, c, top, next) {
  const px = leftOf(c) + 1;
  const space = (next ? leftOf(next) : width()) - px - 6;
  if (space < 14) return;
  const number = numberOf(c);
  for (const text of [`${number} ${clip(c.text, 60)}`, `${number} ${c.text.split(/[( ]/)[0]}`, number]) {
    const w = g.measureText(text).width;
    if (w > space || !free(px, top + 13, w)) continue;
    label(g, text, px, top + 13, isUnrelated(c) ? colour.dim : colour.fg);
    return;
  }
}

// drawProgramFaults marks each fault in the row of its client or the lane of its node.
function drawProgramFaults(g) {
  for (const fault of incidents) {
    if (fault.kind !== "fault" || fault.at < view.from || fault.at > view.to) continue;
    const px = x(fault.at);
    const row = clientRows.indexOf(fault.client);
    let y = RULER + 6;
    if (row >= 0) y = rowTop(row) + 22;
    else if (fault.node >= 0) y = mid(fault.node) - 25;
    diamond(g, px, y, colour.bad);
    const words = clip(fault.text, 60);
    if (row < 0 && free(px, y + 4, g.measureText(words).width + 14)) label(g, words, px + 8, y + 4, colour.bad);
    hits.unshift({ rect: [px - 5, y - 5, 10, 10], tip: `${fault.text}\n${seconds(fault.at)}` });
  }
}
