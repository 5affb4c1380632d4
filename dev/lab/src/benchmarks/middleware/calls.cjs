// Reads the product $PRODUCT from $CALLERS loops, and prints the calls per second and the CPU time of each in microseconds.

const { Stanchion } = require("stanchion-client");

const { URL, PRODUCT, CALLERS, SECONDS, TRANSPORT } = process.env;
const stanchion = new Stanchion(URL, TRANSPORT === "default" ? {} : { fetch });

/** @param {number} seconds */
async function countCalls(seconds) {
  const end = performance.now() + seconds * 1000;
  let calls = 0;
  const call = async () => {
    for (; performance.now() < end; calls++) await stanchion.getProduct(PRODUCT);
  };
  await Promise.all(Array.from({ length: Number(CALLERS) }, call));
  return calls;
}

async function main() {
  await countCalls(1);
  const before = process.cpuUsage();
  const calls = await countCalls(Number(SECONDS));
  const { user, system } = process.cpuUsage(before);
  console.log(JSON.stringify([calls / Number(SECONDS), (user + system) / calls]));
}

main();
