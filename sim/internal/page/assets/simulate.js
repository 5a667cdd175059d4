// This file sends requests to the simulator of the static site.

const WORKER_TIMEOUT = 120; // seconds, including the download of the simulator

let worker = null;

// startWorker loads the simulator, while the page plays the run that it includes. The request compiles the
// code that the reader's first edit needs, and gets no response.
function startWorker(request) {
  if (location.protocol === "file:") return;
  worker = new Worker("worker.js");
  worker.onerror = () => { worker = null; }; // the first request tries again and reports the error
  worker.postMessage({ request, warmUp: true });
}

// askWorker runs the simulator in a Web Worker, so that a long run cannot freeze the page.
async function askWorker(request) {
  if (location.protocol === "file:") {
    throw new Error("Browsers do not load WebAssembly from files. Serve this directory with any web server.");
  }
  worker ??= new Worker("worker.js");
  let timer;
  try {
    return await new Promise((resolve, reject) => {
      const fail = reason => reject(new Error(`The simulator failed: ${reason}. Try again, or select another run.`));
      timer = setTimeout(fail, WORKER_TIMEOUT * 1000, `no result after ${WORKER_TIMEOUT} s`);
      worker.onerror = event => fail(event.message ?? "worker.js could not be loaded");
      worker.onmessage = ({ data }) => data.response ? resolve(data.response) : fail(data.failure);
      worker.postMessage({ request });
    });
  } catch (error) {
    worker.terminate();
    worker = null;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

