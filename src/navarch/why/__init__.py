"""`navarch why`: checks in order, each with a reason and a remedy. They ask the deciding functions of the parts."""
