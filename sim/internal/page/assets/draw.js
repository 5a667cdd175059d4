"use strict";
// This file draws the timeline on a canvas, with one lane per node. Tooltip regions are recorded in
// hits while drawing, so that they always match the drawn shapes.

let D; // the page.Data of the run
let T; // its timeline
let guilty; // the nodes that the first line of the failure message names, which are highlighted
let clientRows; // the clients that have made calls

// Go encodes a nil slice as null.
function fillLists(object, ...names) {
  for (const name of names) object[name] ??= [];
}

// setData selects the run that the page shows.
function setData(data) {
  D = data;
  T = data.timeline;
  fillLists(D, "laterFailures", "decisions");
  fillLists(T, "entries", "arrows", "lanes", "partitions", "calls", "chosen", "budget");
  for (const lane of T.lanes) fillLists(lane, "processes", "pauses", "leases", "disk", "pending", "states");
  for (const call of T.calls) fillLists(call, "nodes", "marks");

  // A program can make calls and fail after the last event of the cluster.
  T.end = T.calls.reduce((end, c) => Math.max(end, c.begin, c.end), Math.max(T.end, D.failure ? D.failure.at : 0));

  const headline = D.failure ? D.failure.text.split(/\n|; \[/)[0] : "";
  guilty = new Set([...headline.matchAll(/\bn(\d)\b/g)].map(match => Number(match[1])));
  clientRows = [...new Set(T.calls.map(c => c.client))].sort((a, b) => a - b);
}
setData(JSON.parse(document.getElementById("data").textContent));

const canvas = document.getElementById("picture");
const GUTTER = 96, RULER = 26, ROW = 22, CLIENT_ROW = D.program ? 30 : ROW;
const NUMBERED = 60; // decisions are drawn as numbered markers only if there are at most this many

const GROUPS = {
  election: ["PreVote", "PreVoteGranted", "Prepare", "Promise", "Behind", "Nack", "TimeoutNow", "Release"],
  accept: ["Accept", "Accepted", "Chosen"],
  heartbeat: ["Heartbeat", "HeartbeatReply", "Renew", "Renewed"],
  catchup: ["Fetch", "Entries"],
  snapshot: ["SnapshotOffer", "SnapshotFetch", "SnapshotChunk"],
  identity: ["Probe", "Identity"],
};
const groupOf = {};
for (const [group, kinds] of Object.entries(GROUPS)) for (const k of kinds) groupOf[k] = group;

const view = {
  from: 0,
  to: Math.max(T.end, 1),
  cursor: D.failure ? D.failure.at : T.end,
  hidden: new Set(), // groups of messages that are not drawn
  protocol: !D.program, // whether protocol details are shown
  call: null, // the program's call that is selected, if any
  onMove: null, // called after the cursor has moved
};
const colour = {};
let hits = [];

function readColours() {
  const css = getComputedStyle(document.documentElement);
  for (const name of ["bg", "panel", "fg", "dim", "rule", "lane", "bad", "badwash", "lease", "warn", "cursor", "blank", "follower", "learner",
    "candidate", "master", "election", "accept", "heartbeat", "catchup", "snapshot", "identity"]) {
    colour[name] = css.getPropertyValue("--" + name).trim();
  }
  colour.asking = colour.candidate;
}

const clientName = client => (D.program ? "client " : "client c") + client;
const clusterRows = () => view.protocol ? ["links cut", "chosen"] : ["links cut"];
const laneHeight = () => !view.protocol ? 56 : T.lanes.length <= 3 ? 124 : 96;
const rowTop = row => laneTop(T.lanes.length) + clusterRows().length * ROW + row * CLIENT_ROW;
const height = () => rowTop(clientRows.length) + 14;
let canvasWidth = 0; // measured once per drawing, because reading clientWidth for every shape is slow
const width = () => canvasWidth;
const x = t => GUTTER + (t - view.from) / (view.to - view.from) * (width() - GUTTER - 12);
const timeAt = px => view.from + (px - GUTTER) / (width() - GUTTER - 12) * (view.to - view.from);
const laneTop = n => RULER + n * laneHeight();
const mid = n => laneTop(n) + (view.protocol ? 60 : 33);
const endOf = s => s.end < 0 ? T.end : s.end;
const goesTo = s => s.end < 0 && s.until > T.end ? s.until : endOf(s);
const seconds = t => (Math.floor(t / 1e3) / 1e6).toFixed(6);

function draw() {
  const ratio = window.devicePixelRatio || 1;
  canvas.style.height = height() + "px";
  canvasWidth = canvas.clientWidth;
  canvas.width = width() * ratio;
  canvas.height = height() * ratio;
  const g = canvas.getContext("2d");
  g.scale(ratio, ratio);
  g.font = "12px system-ui, sans-serif";
  hits = [];
  named = [];
  g.save();
  g.beginPath();
  g.rect(GUTTER, 0, width() - GUTTER, height());
  g.clip();
  T.lanes.forEach((lane, n) => drawLane(g, lane, n));
  drawRuler(g);
  drawOverlaps(g);
  if (view.protocol) drawArrows(g);
  T.lanes.forEach((lane, n) => drawEnds(g, lane, n));
  drawRows(g);
  if (D.program) {
    drawProgramCalls(g);
    drawProgramFaults(g);
  } else {
    drawCalls(g);
    drawMarks(g);
    drawDecisions(g);
  }
  drawDifference(g);
  drawFailure(g);
  drawCursor(g);
  g.restore();
  drawNames(g);
}

function bar(g, from, to, y, h, fill, tip) {
  const a = Math.max(x(from), GUTTER - 4), b = Math.min(x(to), width() + 4);
  if (b < GUTTER || a > width()) return false;
  g.fillStyle = fill;
  g.fillRect(a, y, Math.max(b - a, 1.5), h);
  if (tip) hits.push({ rect: [a, y, Math.max(b - a, 5), h], tip });
  return b - a;
}

function label(g, text, px, y, fill, max) {
  g.fillStyle = fill;
  if (px < GUTTER && max === undefined) return;
  px = Math.max(px, GUTTER + 3);
  if (max !== undefined && g.measureText(text).width >= max) return;
  if (max === undefined) { // outline the text, because it may overlap other shapes
    g.strokeStyle = colour.panel;
    g.lineWidth = 4;
    g.lineJoin = "round";
    g.strokeText(text, px, y);
  }
  g.fillText(text, px, y);
}

function hatch(g, from, to, y, h, ink) {
  const a = Math.max(x(from), GUTTER), b = Math.min(x(to), width());
  if (b <= a) return;
  g.save();
  g.beginPath();
  g.rect(a, y, b - a, h);
  g.clip();
  g.strokeStyle = ink;
  g.lineWidth = 1;
  g.beginPath();
  for (let px = a - h; px < b; px += 7) { g.moveTo(px, y + h); g.lineTo(px + h, y); }
  g.stroke();
  g.restore();
}

function drawLane(g, lane, n) {
  const top = laneTop(n);
  g.fillStyle = guilty.has(n) ? colour.badwash : n % 2 ? colour.panel : colour.lane;
  g.fillRect(GUTTER, top, width(), laneHeight());
  let last = 0;
  for (const life of lane.processes) { // hatch the periods in which the node is down
    hatch(g, last, life.begin, mid(n) - 14, 28, colour.blank);
    last = endOf(life);
  }
  if (!lane.processes.length || lane.processes[lane.processes.length - 1].end >= 0) hatch(g, last, T.end, mid(n) - 14, 28, colour.blank);
  if (view.protocol) drawLeasesAndRequests(g, lane, n);
  for (const s of lane.disk) bar(g, s.begin, endOf(s), top + laneHeight() - 12, 5, colour.warn, `disk of n${n} is ${s.text}\n${seconds(s.begin)} to ${seconds(endOf(s))}`);
  drawRoles(g, lane, n);
  for (const s of lane.pauses) {
    bar(g, s.begin, endOf(s), mid(n) - 7, 14, colour.panel, `n${n} is paused\n${seconds(s.begin)} to ${seconds(endOf(s))}`);
    hatch(g, s.begin, endOf(s), mid(n) - 7, 14, colour.warn);
    const left = Math.max(x(s.begin), GUTTER);
    if (x(endOf(s)) - left > 50) label(g, "paused", left + 6, mid(n) + 21, colour.warn);
  }
}

function drawLeasesAndRequests(g, lane, n) {
  const top = laneTop(n);
  for (const s of lane.leases) {
    g.globalAlpha = .35;
    if (goesTo(s) > endOf(s)) bar(g, endOf(s), goesTo(s), top + 12, 11, colour.lease, `this lease of n${n} would have lasted until ${seconds(goesTo(s))}`);
    g.globalAlpha = 1;
    const w = bar(g, s.begin, endOf(s), top + 12, 11, colour.lease, `n${n} holds the master lease\n${seconds(s.begin)} to ${seconds(endOf(s))}`);
    if (w > 60) label(g, "serves reads", x(s.begin) + 5, top + 21.5, colour.panel, Math.min(w, x(endOf(s)) - GUTTER) - 8);
  }
  for (const s of lane.pending) {
    const late = endOf(s) - s.begin > D.lease;
    bar(g, s.begin, endOf(s), top + laneHeight() - 5, late ? 5 : 2, late ? colour.bad : colour.dim, `n${n} has a pending request: ${s.text}\n${seconds(s.begin)} to ${seconds(endOf(s))}`);
    if (late) label(g, "request pending", x(s.begin) + 4, top + laneHeight() - 8, colour.bad);
  }
}

// drawRoles draws a node's line in the colour of its role, and labels changes of its commit index.
function drawRoles(g, lane, n) {
  const s = lane.states;
  let free = -1e9, role = "", begun = 0;
  const close = until => {
    if (!role) return;
    const w = bar(g, begun, until, mid(n) - 3.5, 7, colour[role] || colour.follower, null);
    if (w > 54 && role !== "follower") label(g, role, x(begun) + 4, mid(n) - 8, colour[role], w);
  };
  for (let i = 0; i < s.length; i++) {
    const now = s[i].up ? s[i].role : "";
    if (now !== role) { close(s[i].at); role = now; begun = s[i].at; }
    if (view.protocol && i > 0 && s[i].up && s[i].commit !== s[i - 1].commit && s[i].at >= view.from && s[i].at <= view.to) {
      const px = x(s[i].at), text = "" + s[i].commit;
      g.fillStyle = colour.dim;
      g.fillRect(px - .5, mid(n) + 4, 1, 5);
      if (px > free) { g.fillText(text, px - 3, mid(n) + 20); free = px + g.measureText(text).width + 10; }
    }
  }
  close(T.end);
}

// drawOverlaps highlights the periods in which two nodes hold a lease.
function drawOverlaps(g) {
  for (let a = 0; a < T.lanes.length; a++) for (let b = a + 1; b < T.lanes.length; b++) for (const s of T.lanes[a].leases) for (const r of T.lanes[b].leases) {
    const from = Math.max(s.begin, r.begin), to = Math.min(goesTo(s), goesTo(r));
    if (to <= from) continue;
    for (const n of [a, b]) bothServe(g, n, from, to, `both n${a} and n${b} would serve reads from ${seconds(from)} on`);
  }
}

function bothServe(g, n, from, to, tip) {
  const w = bar(g, from, to, laneTop(n) + 8, 19, colour.bad, tip);
  if (w) label(g, "leases overlap", x(from) + 5, laneTop(n) + 21.5, colour.panel, Math.min(w, width() - x(from)) - 6);
}

// drawEnds marks each start and exit of a process, on top of the rest of the lane.
function drawEnds(g, lane, n) {
  for (const life of lane.processes) {
    mark(g, x(life.begin), mid(n), "start", colour.lease, `n${n} starts\n${seconds(life.begin)}`);
    if (life.end < 0) continue;
    const how = life.text || "ends";
    mark(g, x(life.end), mid(n), how, how === "stop" ? colour.dim : colour.bad, `n${n}: ${how === "power" ? "loses power" : how}\n${seconds(life.end)}`);
    label(g, how === "power" ? "loses power" : how, x(life.end) + 9, mid(n) + 4, colour.bad);
  }
}

function mark(g, px, y, how, ink, tip) {
  if (px < GUTTER - 10 || px > width() + 10) return;
  g.fillStyle = g.strokeStyle = ink;
  g.lineWidth = 2.5;
  g.beginPath();
  if (how === "start") { g.moveTo(px - 4, y - 7); g.lineTo(px + 6, y); g.lineTo(px - 4, y + 7); g.fill(); }
  else if (how === "power") { g.moveTo(px + 3, y - 11); g.lineTo(px - 5, y + 2); g.lineTo(px, y + 2); g.lineTo(px - 3, y + 11); g.lineTo(px + 5, y - 2); g.lineTo(px, y - 2); g.fill(); }
  else { g.moveTo(px - 6, y - 6); g.lineTo(px + 6, y + 6); g.moveTo(px + 6, y - 6); g.lineTo(px - 6, y + 6); g.stroke(); }
  hits.push({ rect: [px - 7, y - 10, 14, 20], tip });
}

function drawNames(g) {
  g.fillStyle = colour.panel;
  g.fillRect(0, 0, GUTTER, height());
  T.lanes.forEach((lane, n) => {
    g.font = "700 15px system-ui, sans-serif";
    g.fillStyle = guilty.has(n) ? colour.bad : colour.fg;
    g.fillText(lane.name, 14, mid(n) + 1);
    g.font = "11px system-ui, sans-serif";
    g.fillStyle = colour.dim;
    g.fillText(lane.role, 14, mid(n) + 16);
  });
  g.font = "11px system-ui, sans-serif";
  g.fillStyle = colour.dim;
  clusterRows().forEach((name, row) => g.fillText(name, 14, laneTop(T.lanes.length) + row * ROW + 15));
  clientRows.forEach((client, row) => g.fillText(clientName(client), 14, rowTop(row + 1) - 7));
}
