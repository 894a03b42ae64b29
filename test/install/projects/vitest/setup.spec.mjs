import * as ottla from 'ottla/vitest'
import * as vitest from 'vitest'
import { setupSpecs } from '../specs.cjs'

setupSpecs(ottla, vitest, vitest.vi)
