// This file draws the cluster at the time of the cursor, and plays the run. Each node is a card with
// the end of its log. The links and the messages are drawn on a canvas behind the cards.

const NARROW_PICTURE = 520; // pixels, below which the cards are smaller
const AFTERGLOW = 300; // milliseconds of playback for which a message stays visible after its arrival
const PANEL_INTERVAL = 125; // milliseconds between updates of the timeline during playback

const player = { frame: null, lastFrameAt: 0, lastPanelsAt: 0 };
let cards = []; // the element and the centre of each node
let logCells = 0; // number of instances that a card shows

const stateAtCursor = lane => lane.states[lastBy(lane.states, s => s.at, view.cursor)];

// simulatedTime converts milliseconds of playback to nanoseconds of the run.
const simulatedTime = milliseconds => milliseconds * 1e6 / Number($("slowdown").value);

// layOutCluster arranges the cards in a ring that fills the picture.
function layOutCluster() {
  const count = T.lanes.length;
  const pictureWidth = $("cluster").clientWidth;
  const narrow = pictureWidth < NARROW_PICTURE;
  const cardWidth = narrow ? 118 : 216;
  const cardHeight = 92;
  const lastRow = Math.floor(count / 2);
  const rowHeight = Math.max(cardHeight + 64, 220 / Math.max(lastRow, 1));
  const radius = Math.min((pictureWidth - cardWidth) / 2, 270);
  logCells = narrow ? 4 : 8;
  $("cluster").style.height = lastRow * rowHeight + cardHeight + "px";

  cards = T.lanes.map((lane, n) => {
    const side = Math.sin(2 * Math.PI * n / count);
    const px = pictureWidth / 2 + radius * Math.sign(side) * Math.sqrt(Math.abs(side));
    const y = cardHeight / 2 + rowHeight * Math.min(n, count - n);
    const card = element("button");
    card.style.cssText = `left: ${px}px; top: ${y}px; width: ${cardWidth}px; height: ${cardHeight}px`;
    card.onclick = () => {
      $("target").value = "n" + n;
      drawCluster();
    };
    return { card, px, y, halfWidth: cardWidth / 2, halfHeight: cardHeight / 2 };
  });
  $("cards").replaceChildren(...cards.map(c => c.card));
}

function drawCluster() {
  const lastInstances = T.lanes.map(stateAtCursor).map(s => s ? Math.max(s.last, s.durable.last) : 0);
  const firstInstance = Math.max(1, Math.max(...lastInstances) - logCells + 1);
  T.lanes.forEach((lane, n) => fillCard(lane, n, firstInstance));

  const wires = $("wires");
  wires.width = wires.clientWidth * devicePixelRatio;
  wires.height = wires.clientHeight * devicePixelRatio;
  const g = wires.getContext("2d");
  g.scale(devicePixelRatio, devicePixelRatio);
  g.font = "600 11px system-ui, sans-serif";
  g.textAlign = "center";
  g.globalCompositeOperation = "destination-over"; // each shape goes behind the earlier ones
  drawMessages(g);
  g.globalAlpha = 1;
  drawLinks(g);
}

function fillCard(lane, n, firstInstance) {
  const state = stateAtCursor(lane);
  let role = state?.up ? state.role : "down";
  if (during(lane.pauses)) role = "paused";

  const title = element("span", undefined, "title");
  title.append(element("b", lane.name), element("span", role === "asking" ? "pre-vote" : role, "role"));
  const facts = [];
  if (during(lane.disk)) facts.push(during(lane.disk).text + " disk");
  if (state?.up) facts.push("ballot " + state.promised, "commit " + state.commit);
  if (during(lane.leases)) facts.push("lease");
  const log = element("span", undefined, "log");
  for (let instance = firstInstance; instance < firstInstance + logCells; instance++) {
    const status = entryStatus(state, instance);
    log.append(element("i", status === "absent" ? "" : instance % 1000, status));
  }

  const { card } = cards[n];
  card.className = "card " + role;
  card.classList.toggle("guilty", guilty.has(n) && view.cursor >= D.failure.at);
  card.ariaPressed = $("target").value === "n" + n;
  card.title = state?.waiting ?? "";
  card.replaceChildren(title, element("small", facts.join(" · ")), log);
}

function entryStatus(state, instance) {
  if (!state) return "absent";
  if (instance <= (state.up ? state.commit : state.durable.commit)) return "committed";
  if (instance <= state.durable.last) return "synced";
  return instance <= state.last ? "unsynced" : "absent";
}

// pointOnLink returns the point at a fraction of the way from the edge of one card to the edge of
// another, moved to the right of that way by offset pixels.
function pointOnLink(from, to, fraction, offset) {
  const start = cards[from];
  const dx = cards[to].px - start.px;
  const dy = cards[to].y - start.y;
  const covered = Math.min(start.halfWidth / Math.abs(dx), start.halfHeight / Math.abs(dy));
  const along = covered + fraction * (1 - 2 * covered);
  const across = offset / Math.hypot(dx, dy);
  return [start.px + dx * along - dy * across, start.y + dy * along + dx * across];
}

// drawLinks draws one line for each direction, because a link can be cut in only one of them.
function drawLinks(g) {
  const cutLinks = during(T.partitions)?.links ?? [];
  g.lineWidth = 1.5;
  for (const from of cards.keys()) {
    for (const to of cards.keys()) {
      if (from === to) continue;
      const cut = cutLinks.some(link => link[0] === from && link[1] === to);
      g.strokeStyle = cut ? colour.bad : colour.rule;
      g.setLineDash(cut ? [3, 6] : []);
      g.beginPath();
      g.moveTo(...pointOnLink(from, to, -0.1, 6));
      g.lineTo(...pointOnLink(from, to, 1.1, 6));
      g.stroke();
    }
  }
}

function drawMessages(g) {
  const afterglow = simulatedTime(AFTERGLOW);
  named = [];
  for (const message of T.arrows.toReversed()) { // the newest messages get the space for labels
    const end = arrowEnd(message) ?? message.sent;
    const group = groupOf[message.kind] || "identity";
    if (view.cursor < message.sent || view.cursor > end + afterglow) continue;

    const dropped = arrowEnd(message) === null;
    const faded = Math.max(0, view.cursor - end) / afterglow;
    const progress = Math.min(1, (view.cursor - message.sent) / Math.max(1, end - message.sent));
    const fraction = 0.08 + (dropped ? 0.4 * faded : 0.84 * progress);
    g.globalAlpha = 1 - faded;
    g.fillStyle = dropped ? colour.bad : colour[group];
    g.beginPath();
    g.arc(...pointOnLink(message.from, message.to, fraction, 6), group === "heartbeat" ? 4 : 6, 0, 2 * Math.PI);
    g.fill();
    labelMessage(g, message, fraction);
  }
}

// labelMessage writes the kind of a message beside its link, away from the cards.
function labelMessage(g, message, fraction) {
  const textWidth = g.measureText(message.kind).width;
  const [px, y] = pointOnLink(message.from, message.to, 0.3 + 0.4 * fraction, 20);
  const centre = px + Math.sign(cards[message.from].y - cards[message.to].y) * textWidth / 2;
  if (free(centre - textWidth / 2, y, textWidth)) g.fillText(message.kind, centre, y + 4);
}

function play() {
  pause();
  if (view.cursor >= T.end) moveTo(0);
  $("play").textContent = "Pause";
  player.lastFrameAt = performance.now();
  player.frame = requestAnimationFrame(playFrame);
}

function pause() {
  cancelAnimationFrame(player.frame);
  player.frame = null;
  $("play").textContent = "Play";
  moveTo(view.cursor);
}

function playFrame() {
  const now = performance.now();
  const elapsed = Math.min(now - player.lastFrameAt, 100); // a hidden tab gets no frames
  player.lastFrameAt = now;
  view.cursor += simulatedTime(elapsed);
  if (view.cursor >= T.end) {
    pause();
    return;
  }
  if (now - player.lastPanelsAt > PANEL_INTERVAL) {
    moveTo(view.cursor);
    player.lastPanelsAt = performance.now();
  } else {
    drawCluster();
  }
  player.frame = requestAnimationFrame(playFrame);
}
