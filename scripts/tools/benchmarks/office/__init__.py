"""Cases with rules on and days that keep changing: `office`, `heavy`, `rush` and `scaling`."""
