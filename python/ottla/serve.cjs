// Runs a broker or cluster for _broker.py. The first line of standard input has the start options. Another line, or
// the end of the input, stops the broker, so it also ends when Python is killed.
const { startBroker, startCluster } = require('./_npm/dist/bundle/index.cjs')
const answer = fields => console.log(`\nottla:${JSON.stringify(fields)}`)

async function serve() {
  const lines = require('node:readline').createInterface({ input: process.stdin })[Symbol.asyncIterator]()
  const { log, ...options } = JSON.parse((await lines.next()).value)
  const warnings = []
  process.on('warning', ({ name, message }) => name === 'OttlaWarning' && warnings.push(message))
  const logger = log ? new console.Console(process.stderr) : undefined
  const kafka = await ('brokers' in options ? startCluster : startBroker)({ ...options, logger, http: true })
  void kafka.failed.then(error => console.error('ottla: the broker failed:', error))
  // Node.js delivers warnings after the current turn of the event loop.
  await new Promise(setImmediate)
  const { bootstrapServers, httpUrl, registryUrl, consoleUrl } = kafka
  answer({ bootstrapServers, httpUrl, registryUrl, consoleUrl, warnings })
  await lines.next()
  await kafka.close()
}

// Ctrl-C reaches Python too, whose fixtures or debugger may still need the broker.
process.on('SIGINT', () => {})
// An exit deletes the temporary data.
for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1))
serve()
  .catch(error => answer({ error: error.message }))
  .finally(() => process.stdin.destroy())
