import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cacheDirectory } from '../../../harness/folders.js'
import { cgroupsOf, createCgroups, removeCgroups } from './cgroups.js'
import { buildImages } from './images.js'
import { filesOf } from './layout.js'
import { INIT } from './programs.js'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Runs a module with the arguments `FOLDER ...args` in new mount, network and PID namespaces, and returns its exit
 * status. When the module ends, the kernel ends all processes in there and drops their mounts and networks. That leaves
 * the cgroups and the folder, which this function removes, also after a signal.
 */
export async function runIsolated(programs: string, module: string, args: readonly string[]): Promise<number> {
  if (process.getuid?.() !== 0) throw new Error('only root can start containers')
  const interruption = new AbortController()
  const interrupt = () => interruption.abort()
  for (const signal of SIGNALS) process.on(signal, interrupt)
  const folder = mkdtempSync(join(tmpdir(), 'ottla-kubernetes-'))
  const cgroups = cgroupsOf(folder)
  try {
    createCgroups(cgroups)
    await buildImages(folder, programs)
    if (interruption.signal.aborted) return 130
    // Nothing else is inherited, so that no proxy and no settings for another cluster apply.
    const env = {
      PATH: `${programs}:${process.env.PATH}`,
      HOME: folder,
      KUBECONFIG: filesOf(folder).kubeconfig,
      OTTLA_COMPAT: cacheDirectory,
    }
    const namespaces = ['--mount', '--net', '--pid', '--mount-proc', '--kill-child']
    const command = [INIT, '--', process.execPath, module, folder, ...args]
    // The module ends when its standard input closes, so it does not outlive this process even after SIGKILL.
    const child = spawn('unshare', [...namespaces, ...command], {
      env,
      stdio: ['pipe', 'inherit', 'inherit'],
      detached: true,
    })
    const variables = Object.entries(env).map(([name, value]) => `${name}='${value}'`)
    const enter = `#!/bin/sh\nexec nsenter --net=/proc/${child.pid}/ns/net env -i ${variables.join(' ')} "$@"\n`
    writeFileSync(join(folder, 'enter'), enter, { mode: 0o755 })
    interruption.signal.addEventListener('abort', () => child.kill('SIGKILL'))
    const [code] = await once(child, 'exit')
    return code ?? 130
  } finally {
    await removeCgroups(cgroups)
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
    for (const signal of SIGNALS) process.off(signal, interrupt)
  }
}
