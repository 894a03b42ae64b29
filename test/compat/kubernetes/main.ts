import { fileURLToPath } from 'node:url'
import { check } from '../../harness/checks.js'
import { text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { buildImages, importImages, OTTLA_IMAGE } from './rig/images.js'
import { runIsolated } from './rig/isolation.js'
import { installPrograms } from './rig/programs.js'

export const suite = defineSuite({
  about: `Starts Kubernetes with three nodes in private namespaces, and tests the Helm chart there while a client
writes. Needs root, cgroup v1 and micromamba.
This checkout's image is ${OTTLA_IMAGE.repository}:${OTTLA_IMAGE.tag}.`,
  flags: {
    up: toggle('only start Kubernetes, and keep it until Ctrl-C'),
    upgrade: toggle('only upgrade the last release, and roll it back'),
    keep: toggle('keep Kubernetes after the checks, until Ctrl-C'),
    load: text('FOLDER', 'build the image again, and import it into the Kubernetes that runs in this folder'),
  },
  install: installPrograms,
  async run(context, { flags: { up, upgrade, keep, load } }) {
    const programs = await installPrograms()
    if (load !== undefined) {
      return check(context, 'the image is built and imported', async () => {
        await buildImages(load, programs)
        await importImages(load)
      })
    }
    const steps = [...(up ? [] : ['check']), ...(upgrade ? ['upgrade'] : []), ...(up || keep ? ['keep'] : [])]
    await runIsolated(context, programs, fileURLToPath(new URL('inside.js', import.meta.url)), steps)
  },
})
