import { after, before, test } from 'node:test'
import { startBroker } from 'ottla'
import { brokerSpecs } from '../specs.cjs'

brokerSpecs(startBroker, { beforeAll: before, afterAll: after, test })
