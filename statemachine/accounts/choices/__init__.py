"""A user's preferences: favourites, deputies, visibility, colleagues and push devices."""
