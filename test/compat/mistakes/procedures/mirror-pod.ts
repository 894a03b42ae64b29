import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../../../src/cli/admin/run.js'
import type { Scenario } from '../site.js'
import { exited, logged } from '../site.js'
import { Operator } from './operator.js'
import { StatefulSet } from './stateful-set.js'

export const mirrorPodScenario: Scenario = {
  name: 'the pod of a mirror fails with a wrong login, and stays idle after a promotion, also without its source',
  isLong: true,
  async run(site) {
    // In a pod, 127.0.0.1 is the pod itself.
    await using source = await startBroker({ options: { listeners: 'PLAINTEXT://127.0.0.2:0' }, topics: ['letters'] })
    await commandsFor(source).ok('produce letters', { input: 'one\n' })
    const operator = new Operator(site)
    const set = await StatefulSet.install(operator)
    const launch = (sourceConfig = '') => set.launchMirror(source.bootstrapServers, sourceConfig)
    assert.notEqual(await exited(launch('security.protocol=SSL')), 0)

    const running = launch()
    await operator.waitFor('the first copy', async () => /following/.test(await operator.ottla('mirror status')))
    await operator.confirm('mirror promote')
    assert.equal(await operator.ottla('consume letters'), 'one\n')
    const expectIdle = async (pod: typeof running) => {
      await logged(pod, /A promotion has ended the mirror default/)
      assert.equal((await operator.runClient('produce letters', 'more\n')).code, 0)
      assert(pod.isRunning)
      pod.signal('SIGTERM')
      assert.equal(await exited(pod), 0)
    }
    await expectIdle(running)
    await source.close()
    await expectIdle(launch())
  },
}
