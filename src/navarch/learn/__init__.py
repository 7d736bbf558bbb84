"""`navarch learn`: lessons that break an application, and judge its repair by the state of the cluster."""
