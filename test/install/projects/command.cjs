// Starts the command of the package as a process, as `ottla start` does.
const assert = require('node:assert/strict')
const { spawn } = require('node:child_process')
const { once } = require('node:events')
const { createServer } = require('node:net')
const { writeAndRead } = require('./records.cjs')

async function main() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  server.close()
  const options = { stdio: ['ignore', 'ignore', 'inherit'] }
  const command = spawn('node_modules/.bin/ottla', ['start', '--ephemeral', '--port', String(port)], options)
  const exited = once(command, 'exit')
  try {
    await writeAndRead([`localhost:${port}`])
  } finally {
    command.kill()
  }
  assert.deepEqual(await exited, [0, null])
}

main()
