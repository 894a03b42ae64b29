import type { Scenario } from './site.js'

export const electionScenarios: readonly Scenario[] = [
  {
    name: 'all nodes are killed at once, and return with their disks',
    async run(site) {
      await site.install()
      await site.start()
      await site.ottla('topics create orders --partitions 3')
      const values = await site.produce('orders', 1000)
      await site.kill()
      await site.start()
      await site.expectRecords('orders', values)
    },
  },
]
