import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../../harness/checks.js'
import { cacheDirectory, logDirectory } from '../../../harness/folders.js'
import { Program } from '../../../harness/program.js'
import { cgroupsOf, createCgroups, removeCgroups } from './cgroups.js'
import { buildImages } from './images.js'
import { filesOf } from './layout.js'
import { INIT } from './programs.js'

/**
 * Runs a module with the arguments `FOLDER ...args` in new mount, network and PID namespaces. The module prints the
 * result of each check as a line of JSON. When it ends, the kernel kills all processes in the namespaces, and removes
 * their mounts and networks. The cgroups and the folder are removed when this part of the suite ends.
 */
export async function runIsolated(context: SuiteContext, programs: string, module: string, args: readonly string[]) {
  if (process.getuid?.() !== 0) throw new Error('only root can start containers')
  const folder = temporaryFolder(context, 'kubernetes')
  const cgroups = cgroupsOf(folder)
  context.defer(() => removeCgroups(cgroups))
  createCgroups(cgroups)
  await buildImages(folder, programs)

  // Nothing else is inherited, so that no proxy and no settings for another cluster apply.
  const variables = [
    `PATH=${programs}:${process.env.PATH}`,
    `HOME=${folder}`,
    `KUBECONFIG=${filesOf(folder).kubeconfig}`,
    `OTTLA_COMPAT=${cacheDirectory}`,
    `OTTLA_TEST_LOGS=${logDirectory}`,
  ]
  const unshare = ['env', '-i', ...variables, 'unshare', '--mount', '--net', '--pid', '--mount-proc', '--kill-child']
  // The module ends when its standard input closes, so it does not outlive this process even after SIGKILL.
  const rig = new Program('kubernetes/rig', [...unshare, INIT, '--', process.execPath, module, folder, ...args], {
    niceness: 0,
    onLine: line => (line.startsWith('{"check":') ? context.report(JSON.parse(line)) : console.log(line)),
  })
  context.defer(() => rig.stop('SIGKILL'))
  const quoted = variables.map(variable => `'${variable}'`).join(' ')
  const enter = `#!/bin/sh\nexec nsenter --net=/proc/${rig.pid}/ns/net env -i ${quoted} "$@"\n`
  writeFileSync(join(folder, 'enter'), enter, { mode: 0o755 })
  if ((await rig.exited) !== 0) rig.assertRunning()
}
