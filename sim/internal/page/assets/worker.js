"use strict";
// This Web Worker runs the simulator of the static site. The Go program defines the function simulate.

importScripts("wasm_exec.js");

async function startSimulator() {
  const response = await fetch("simulator.wasm");
  if (!response.ok) throw new Error(`loading simulator.wasm returned status ${response.status}`);
  const go = new Go();
  const { instance } = await WebAssembly.instantiate(await response.arrayBuffer(), go.importObject);
  await new Promise(resolve => {
    self.simulatorReady = resolve;
    go.run(instance);
  });
}

const started = startSimulator();

onmessage = async ({ data: { request, warmUp } }) => {
  try {
    await started;
    const response = simulate(request);
    if (!response) throw new Error("the Go program has exited");
    if (!warmUp) postMessage({ response });
  } catch (error) {
    if (!warmUp) postMessage({ failure: error.message });
  }
};
