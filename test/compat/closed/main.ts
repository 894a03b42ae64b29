import assert from 'node:assert/strict'
import { lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { unique } from '#src/base/lists.js'
import { check, part, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { MATCH } from '../../harness/flags.js'
import { Program } from '../../harness/program.js'
import { defineSuite } from '../../harness/suite.js'
import { projectDirectory } from '../broker.js'
import { succeeds, systemPackages } from '../cache.js'
import { ADDRESSES, createMachines, LOOPBACK, type Machine, type Socket } from './machines.js'
import { WAYS, type Way } from './ways.js'

/** What the test itself, its shell, npm and Node.js put into the home folder. */
const NOT_OURS = /^(dist|config|package\.json|node\.log|tmp|\.npm|tmp\/node-compile-cache)$/
const START_MS_MAX = 60_000

export const suite = defineSuite({
  about: `Starts Ottla in each documented way, in a network namespace. Lists its sockets, tries each port from a second
namespace, and lists the modes of its files. It needs Linux with user namespaces.`,
  flags: { match: MATCH },
  install: () => systemPackages([{ packages: ['iproute2'], present: () => succeeds('ss', ['-V']) }]),
  async run(parent) {
    for (const [name, way] of Object.entries(WAYS)) {
      await part(parent, '', context => check(context, name, () => expectClosed(context, way)))
    }
  },
})

async function expectClosed(context: SuiteContext, way: Way): Promise<string> {
  const { own, stranger } = await createMachines(context)
  const home = await start(context, own, way)
  const { local = [], open = [] } = way

  const sockets = await own.listening()
  assert.notEqual(sockets.length, 0, 'nothing listens')
  const outward = sockets.filter(({ host }) => !LOOPBACK.some(loopback => loopback === host))
  assert.deepEqual(portsOf(outward), open, `these sockets are not on loopback: ${JSON.stringify(outward)}`)
  assert.deepEqual(portsOf(await stranger.reached(socketsOf(ADDRESSES, portsOf(sockets)))), open)
  assert.deepEqual(await own.reached(socketsOf(LOOPBACK, local)), socketsOf(LOOPBACK, local))

  const modes = modesBelow(home)
  assert.notEqual(modes.length, 0, 'no file was created')
  assert.deepEqual(
    modes.filter(line => !/^[0-7]00 /.test(line)),
    [],
  )
  return `ports ${portsOf(sockets).join(', ')}; ${modes.length} files and folders`
}

/** Starts Ottla with a umask that hides nothing. Returns the folder that has all of its files. */
async function start(context: SuiteContext, machine: Machine, { script, ready }: Way): Promise<string> {
  const folder = temporaryFolder(context, 'closed')
  const home = join(folder, 'home')
  mkdirSync(join(home, 'tmp'), { recursive: true })
  for (const name of ['dist', 'config', 'package.json']) symlinkSync(join(projectDirectory, name), join(home, name))
  writeFileSync(join(folder, 'ottla'), '#!/bin/sh\nexec node "$HOME/dist/bundle/main.cjs" "$@"\n', { mode: 0o755 })
  const env = { HOME: home, TMPDIR: join(home, 'tmp'), PATH: `${folder}:${process.env.PATH}` }
  const command = machine.inside('bash', '-ec', `umask 0; ${script}`)
  const program = new Program('closed', command, { cwd: home, env: { ...env, npm_config_update_notifier: 'false' } })
  context.defer(() => program.stop('SIGKILL'))
  await program.until(() => ready.test(program.output()), START_MS_MAX)
  return home
}

/** Lists `MODE PATH` for all that is below a folder, apart from files that a running node removes meanwhile. */
function modesBelow(home: string, folder = '.'): string[] {
  return readdirSync(join(home, folder)).flatMap(name => {
    const path = join(folder, name)
    const found = lstatSync(join(home, path), { throwIfNoEntry: false })
    if (found === undefined) return []
    if (NOT_OURS.test(path)) return path === 'tmp' ? modesBelow(home, path) : []
    return [`${(found.mode & 0o777).toString(8)} ${path}`, ...(found.isDirectory() ? modesBelow(home, path) : [])]
  })
}

function portsOf(sockets: readonly Socket[]): number[] {
  return unique(sockets.map(({ port }) => port)).sort((a, b) => a - b)
}

function socketsOf(hosts: readonly string[], ports: readonly number[]): Socket[] {
  return ports.flatMap(port => hosts.map(host => ({ host, port })))
}
