import { startBroker } from 'ottla'
import * as vitest from 'vitest'
import { brokerSpecs } from '../specs.cjs'

brokerSpecs(startBroker, vitest, vitest.vi)
