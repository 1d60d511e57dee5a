/*
 * The simulated operator, who sends random commands and configurations.
 */
#ifndef BROOD_TESTS_SIM_OPERATOR_H
#define BROOD_TESTS_SIM_OPERATOR_H

#include "world.h"

/* Applies a whole configuration, and checks that the apps it keeps are not affected. */
void configure(struct sim *s);

/* Sends one random command. */
void operate(struct sim *s);

/* Sends many commands without waiting for the answers, as a script might. */
void operate_in_a_hurry(struct sim *s);

#endif
