import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { cacheDirectory } from '../../harness/folders.js'
import { buildImages, importImages, OTTLA_IMAGE } from './rig/images.js'
import { runIsolated } from './rig/isolation.js'
import { installPrograms } from './rig/programs.js'

const usage = `npm run compat -- kubernetes [options]

Starts Kubernetes with three nodes in private namespaces, and tests the Helm chart there while a client writes. Needs
root, cgroup v1 and micromamba. The image of this checkout is ${OTTLA_IMAGE.repository}:${OTTLA_IMAGE.tag}.

  --up           only start Kubernetes, and keep it until Ctrl-C
  --keep         keep Kubernetes after the checks, until Ctrl-C
  --load FOLDER  build the image again, and import it into the Kubernetes that runs in this folder
  --install      only install what is needed

Everything is installed into ${cacheDirectory}. Set OTTLA_COMPAT to use another folder.
`

/** `npm run compat -- kubernetes`. Returns the exit status. */
export async function kubernetesMain(args: readonly string[]): Promise<number> {
  const options = {
    up: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
    load: { type: 'string' },
    install: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const programs = await installPrograms()
  if (values.install) return 0
  if (values.load !== undefined) {
    await buildImages(values.load, programs)
    await importImages(values.load)
    return 0
  }
  const steps = [...(values.up ? [] : ['check']), ...(values.up || values.keep ? ['keep'] : [])]
  return runIsolated(programs, fileURLToPath(new URL('inside.js', import.meta.url)), steps)
}
