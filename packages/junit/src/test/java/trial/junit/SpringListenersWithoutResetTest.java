package trial.junit;

import org.springframework.test.annotation.DirtiesContext;

/** Runs the same tests with listeners that only their context starts, and with a joined cluster's initial delay. */
@DirtiesContext
@TrialKafka(topics = "orders", reset = false, arguments = {"--set", "group.initial.rebalance.delay.ms=3000"})
class SpringListenersWithoutResetTest extends SpringListenersTest {}
