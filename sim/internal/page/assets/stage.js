// This file draws the story of a run at one moment, and plays it. Times are in nanoseconds of the run.
// A story can come from anybody's link, so its parts are only ever inserted into the page as text.

const CLIENT = -1; // the sender or receiver of a message that is not a node
const SLOWDOWN = 9; // factor by which playback slows down while a message of the story is in flight
const LOST_FLIGHT = 50e6; // time for which a lost message stays visible
const FRESH = 150e6; // time for which a new value is highlighted
const READING_SPEED = 14; // milliseconds per character for which playback rests on a new caption

const $ = id => document.getElementById(id);

let story = null;
let cursor = 0; // the moment that the page shows
let shownCaptions = -1; // number of captions in the list, or -1 if the list is outdated
const player = { frame: null, lastFrameAt: 0, restUntil: 0 };

const endOfStory = () => story.end + FRESH + 1e6;
const endOfFlight = message => message.arrived < 0 ? message.sent + LOST_FLIGHT : message.arrived;
const inFlight = message => message.sent < cursor && cursor < endOfFlight(message);
const cardOf = n => n === CLIENT ? $("client") : $("nodes").children[n];
const stateOf = n => story.nodes[n].findLast(state => state.at <= cursor) ?? story.nodes[n][0];

function element(tag, textContent, className = "") {
  return Object.assign(document.createElement(tag), { textContent, className });
}

function setStory(next) {
  story = next;
  shownCaptions = -1;
  if ($("nodes").children.length !== story.nodes.length) createCards();
  $("position").min = story.start;
  $("position").max = endOfStory();
}

function createCards() {
  $("nodes").replaceChildren();
  $("target").replaceChildren(new Option("master", ""));
  for (const n of story.nodes.keys()) {
    const card = $("node").content.firstElementChild.cloneNode(true);
    card.id = "n" + n;
    card.querySelector("b").textContent = card.id;
    $("nodes").append(card);
    $("target").append(new Option(card.id));
  }
}

function draw() {
  $("position").value = cursor;
  for (const n of story.nodes.keys()) drawCard(n);
  drawCaptions();
  drawWires();
  drawMessages();
}

function drawCard(n) {
  const state = stateOf(n);
  const card = cardOf(n);
  const stopped = state.status === "down" || state.status === "paused";
  card.className = "card";
  card.classList.toggle("master", state.status === "master");
  card.classList.toggle("down", stopped);
  card.classList.toggle("impaired", stopped || state.cutOff || state.status === "no vote");
  card.title = state.waiting;
  const status = [state.status, state.cutOff && "cut off", state.slowDisk && "slow disk"];
  card.querySelector(".status").textContent = status.filter(Boolean).join(", ");

  const earlier = story.nodes[n].findLast(s => s.at <= cursor - FRESH)?.data ?? {};
  const rows = Object.entries(state.data ?? {});
  card.querySelector(".data").replaceChildren(
    ...rows.map(([key, value]) => element("li", `${key} = ${value}`, earlier[key] === value ? "" : "new")));

  const button = step => card.querySelector(`[value=${step}]`);
  button("kill").hidden = stopped;
  button("partition").hidden = stopped || state.cutOff;
  button("heal").hidden = !stopped && !state.cutOff;
  const repair = { down: "Restart", paused: "Resume" }[state.status] ?? "Reconnect";
  if (button("heal").textContent !== repair) button("heal").textContent = repair;
}

// drawCaptions lists the captions up to the cursor, newest first. It returns the length of the new text.
function drawCaptions() {
  const past = story.captions.filter(caption => caption.at <= cursor);
  if (past.length === shownCaptions) return 0;
  const added = past.slice(Math.max(shownCaptions, past.length - 3, 0));
  shownCaptions = past.length;
  const items = past.map(caption => element("li", caption.text, caption.kind));
  items.at(-1)?.classList.add("latest");
  $("captions").replaceChildren(...items.reverse());
  $("captions").scrollTop = 0;
  return added.reduce((length, caption) => length + caption.text.length, 0);
}

// way returns the points at which the line between the centres of two cards leaves one and enters the other.
function way(from, to) {
  const origin = $("stage").getBoundingClientRect();
  const [a, b] = [from, to].map(n => cardOf(n).getBoundingClientRect());
  const dx = b.left + b.width / 2 - a.left - a.width / 2;
  const dy = b.top + b.height / 2 - a.top - a.height / 2;
  const edge = (box, direction) => {
    const part = direction * Math.min(box.width / 2 / Math.abs(dx), box.height / 2 / Math.abs(dy));
    return [box.left + box.width / 2 - origin.left + dx * part, box.top + box.height / 2 - origin.top + dy * part];
  };
  return [edge(a, 1), edge(b, -1)];
}

function drawWires() {
  const lines = [];
  const addLine = (from, to, style) => {
    const [[x1, y1], [x2, y2]] = way(from, to);
    const line = document.createElementNS($("wires").namespaceURI, "line");
    for (const [name, value] of Object.entries({ x1, y1, x2, y2, class: style })) line.setAttribute(name, value);
    lines.push(line);
  };
  for (const from of story.nodes.keys()) {
    for (let to = 0; to < from; to++) addLine(from, to, stateOf(from).cutOff || stateOf(to).cutOff ? "cut" : "");
  }
  const request = story.messages.findLast(message => message.from === CLIENT && message.sent <= cursor);
  if (request) addLine(CLIENT, request.to, "client");
  $("wires").replaceChildren(...lines);
}

function drawMessages() {
  const visible = story.messages.filter(message => inFlight(message) && (message.topic || $("all-messages").checked));
  $("messages").replaceChildren(...visible.map(message => {
    const lost = message.arrived < 0;
    const progress = (cursor - message.sent) / (endOfFlight(message) - message.sent);
    const part = lost ? progress / 2 : progress;
    const [[x1, y1], [x2, y2]] = way(message.from, message.to);
    const label = element("span", message.text, message.topic);
    label.style.left = x1 + (x2 - x1) * part + "px";
    label.style.top = y1 + (y2 - y1) * part + "px";
    label.style.opacity = lost ? 1 - progress : 1;
    return label;
  }));
}

// play plays the story from the cursor to its end.
function play() {
  pause();
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) {
    seek(endOfStory());
    return;
  }
  $("play").textContent = "Pause";
  player.lastFrameAt = performance.now();
  player.restUntil = 0;
  draw();
  player.frame = requestAnimationFrame(playFrame);
}

function pause() {
  cancelAnimationFrame(player.frame);
  player.frame = null;
  $("play").textContent = cursor >= endOfStory() ? "Replay" : "Play";
}

// seek stops playback, and shows the given moment.
function seek(time) {
  cursor = time;
  pause();
  draw();
}

function playFrame() {
  const now = performance.now();
  const elapsed = Math.min(now - player.lastFrameAt, 100) * 1e6; // a hidden tab gets no frames
  player.lastFrameAt = now;
  if (now >= player.restUntil) {
    cursor = nextMoment(elapsed);
    if (cursor >= endOfStory()) {
      seek(endOfStory());
      return;
    }
    player.restUntil = now + drawCaptions() * READING_SPEED;
    draw();
  }
  player.frame = requestAnimationFrame(playFrame);
}

// nextMoment returns the cursor after some time of playback. It never skips the departure of a message.
function nextMoment(elapsed) {
  const told = story.messages.filter(message => message.topic);
  if (told.some(inFlight)) return cursor + elapsed / SLOWDOWN;
  const departures = told.filter(message => message.sent >= cursor).map(message => message.sent + 1);
  return Math.min(cursor + elapsed, ...departures);
}
