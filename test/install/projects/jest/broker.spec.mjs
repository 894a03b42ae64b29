import { jest } from '@jest/globals'
import { startBroker } from 'ottla'
import { brokerSpecs } from '../specs.cjs'

brokerSpecs(startBroker, globalThis, jest)
