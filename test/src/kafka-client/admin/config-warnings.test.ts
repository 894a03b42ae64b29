import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DescribeConfigsRequest } from '#protocol/messages/describe-configs.js'
import { reportNoEffects } from '#src/handlers/support/no-effects.js'
import { readConfigWarnings } from '#src/kafka-client/admin/config-warnings.js'
import { Survey } from '#src/kafka-client/admin/survey.js'
import type { Client } from '#src/kafka-client/client.js'
import { nodeConfig } from '../../controller/support.js'

test('only Ottla nodes have options without effect, also in a mixed cluster', async () => {
  // Broker 1 ignores Ottla's private tagged field, as Apache Kafka would.
  const client = {
    metadata: async () => ({ brokers: [{ nodeId: 1 }, { nodeId: 2 }] }),
    toBroker: async (id: number, _: unknown, request: DescribeConfigsRequest) => ({
      results: [],
      ...(id === 2 && reportNoEffects(request, nodeConfig().node)),
    }),
  }
  const count = async (type: 'broker' | 'cluster', name: string) => {
    const settings = [{ name: 'background.threads', value: '12', source: type }]
    return (await readConfigWarnings(new Survey(client as unknown as Client), type, name, settings)).size
  }
  assert.deepEqual([await count('broker', '1'), await count('broker', '2'), await count('cluster', '')], [0, 1, 1])
})
