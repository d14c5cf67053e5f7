"""What a node observes about itself and its peers: the facts behind the verdict, and the hand-over of a slow leader."""
