import { join } from 'node:path'
import { test } from 'node:test'
import { startCluster } from '#src/index.js'
import { openStore } from '#src/object-store/open-store.js'
import { loseCluster, type Site } from '../../../../compat/backup/scenario.js'
import { testFolder } from '../../../cli/admin/folder.js'
import { commandsFor } from '../../../cli/admin/run.js'

const url = join(testFolder().path, 'backups')

test('a cluster that is lost under transactional load comes back from its last backup', async context => {
  let kafka = await startCluster({ registry: true })
  context.after(() => kafka.close())
  const site: Site = {
    url,
    store: await openStore(url),
    addresses: () => kafka.brokers,
    registryUrl: () => kafka.registryUrl,
    ottla: line => commandsFor(kafka).ok(line),
    async loseAndRestore() {
      for (const node of kafka.nodes) node.kill()
      await kafka.close()
      kafka = await startCluster({ registry: true, restore: url })
    },
  }
  await loseCluster(site, 2, (_name, body) => body())
})
