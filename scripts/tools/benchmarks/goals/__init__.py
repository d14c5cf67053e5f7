"""The performance goals: the cases that only they need, the kept results, and the page that is drawn from them."""
