class FakeNotifier:
    def __init__(self):
        self.names = []

    def notify(self, name):
        self.names.append(name)
