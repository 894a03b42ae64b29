// Variants: autocommit, commit, latest (which ignores the committed offsets).
import { Consumer } from '@platformatic/kafka'
import { brokers, variant, work } from './work.mjs'

const consumer = new Consumer({ bootstrapBrokers: brokers, clientId: 'shop', groupId: 'billing' })
const stream = await consumer.consume({
  topics: ['orders'],
  ...(variant !== 'latest' && { mode: 'committed', fallbackMode: 'earliest' }),
  ...(variant !== 'autocommit' && { autocommit: false }),
})
for await (const message of stream) {
  await work(message.key)
  if (variant !== 'autocommit') await message.commit()
}
